package metrics

import (
	"cmp"
	"strconv"

	"weensydb/internal/cluster/admin"
	"weensydb/internal/cluster/shard"
)

func (o output) shards(shards []admin.ShardStatus) {
	for _, s := range shards {
		id := strconv.Itoa(s.ID)
		o.gauge("shard_slots", "Slots that a shard owns.", int64(s.Slots), "shard", id)
		o.flag("shard_available", "1 while this node can send requests to the leader of a shard.", s.Available, "shard", id)
	}
}

func (o output) coordinator(p *shard.Progress) {
	const scope = " Only the leader of shard 0 exports it, and each new leader starts at 0."
	move := cmp.Or(p.Move, &shard.Move{})
	o.flag("shard_moving", "1 while slots are moving, or are about to."+scope, p.Moving)
	o.flag("shard_moves_blocked", "1 while slots should move, but cannot."+scope, p.Problem != "")
	o.gauge("shard_move_copied_bytes", "Bytes that the current move has copied."+scope, move.Done)
	o.gauge("shard_move_size_bytes", "Estimated size of the current move."+scope, move.Total)
	o.counter("shard_moves_total", "Moves that were completed."+scope, p.Moves)
	o.counter("shard_failed_moves_total", "Moves that were aborted."+scope, p.FailedMoves)
	o.counter("shard_moved_bytes_total", "Bytes copied between shards."+scope, p.MovedBytes)
	o.counter("shard_transactions_total", "Transactions committed across shards."+scope, p.Transactions)
}
