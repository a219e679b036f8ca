package httpapi

import (
	"strings"
	"testing"

	"weensydb"
	"weensydb/internal/cluster/admin"
	"weensydb/internal/cluster/shard"
)

// shardedNode is the coordinator of three shards, of which one is unavailable.
func shardedNode(db *weensydb.DB) fakeNode {
	nodes := []admin.NodeStatus{
		{ID: 1, Shard: new(0), Address: "a1:6164", Role: admin.Leader, Voter: true, Ready: true},
		{ID: 1, Shard: new(1), Address: "b1:6164", Role: admin.Leader, Voter: true, Ready: true},
		{ID: 1, Shard: new(2), Address: "c1:6164", Role: admin.Unreachable, Voter: true, Error: "connection refused"},
	}
	return fakeNode{db: db, status: nodes[0], survey: admin.Status{
		Cluster: "00000000000000aa", Leader: 1, Nodes: nodes, Moving: new(true),
		Shards: []admin.ShardStatus{
			{ID: 0, Slots: 8192, Items: 5000, Bytes: 64 << 20, State: "active", Leader: 1, Available: true},
			{ID: 1, Slots: 4096, Items: 2500, Bytes: 32 << 20, State: "active", Leader: 1, Available: true},
			{ID: 2, Slots: 4096, State: "leaving"},
		},
		Balance: &shard.Progress{
			Moving: true, Move: &shard.Move{From: 0, To: 1, Slots: 512, Done: 1 << 20, Total: 4 << 20},
			Moves: 3, FailedMoves: 4, MovedBytes: 5, Transactions: 6,
		},
	}}
}

func TestMetricsOfShards(t *testing.T) {
	t.Parallel()
	s, db := serve(t, Options{}), open(t, weensydb.Config{Cache: true})
	s.SetNode(shardedNode(db))
	s.wantMetrics(t, map[string]float64{
		"cluster_shard": 0, `shard_slots{shard="0"}`: 8192, `shard_available{shard="1"}`: 1, `shard_available{shard="2"}`: 0,
		"shard_moving": 1, "shard_moves_blocked": 0, "shard_move_copied_bytes": 1 << 20, "shard_move_size_bytes": 4 << 20,
		"shard_moves_total": 3, "shard_failed_moves_total": 4, "shard_moved_bytes_total": 5, "shard_transactions_total": 6,
	})
	s.SetNode(fakeNode{db: db})
	for name := range s.scrape(t) {
		if strings.HasPrefix(name, "shard_") || name == "cluster_shard" {
			t.Errorf("a cluster without shards exports %s", name)
		}
	}
}
