package metrics

import (
	"cmp"
	"strconv"

	"weensydb/internal/cluster"
	"weensydb/internal/cluster/shard"
)

func (o output) shards(shards []cluster.ShardStatus) {
	for _, s := range shards {
		id := strconv.Itoa(s.ID)
		o.gauge("shard_slots", "Slots that a shard owns.", int64(s.Slots), "shard", id)
		o.flag("shard_available", "1 while this node can send requests to the leader of a shard.", s.Available, "shard", id)
	}
}

func (o output) coordinator(p *shard.Progress) {
	move := cmp.Or(p.Move, &shard.Move{})
	o.flag("shard_moving", "1 while slots are moving, or are about to.", p.Moving)
	o.flag("shard_moves_blocked", "1 while slots should move, but cannot.", p.Problem != "")
	o.gauge("shard_move_copied_bytes", "Bytes that the current move has copied.", move.Done)
	o.gauge("shard_move_size_bytes", "Estimated size of the current move.", move.Total)
	o.counter("shard_moves_total", "Moves that were completed.", p.Moves)
	o.counter("shard_failed_moves_total", "Moves that were aborted.", p.FailedMoves)
	o.counter("shard_moved_bytes_total", "Bytes copied between shards.", p.MovedBytes)
	o.counter("shard_transactions_total", "Transactions committed across shards.", p.Transactions)
}
