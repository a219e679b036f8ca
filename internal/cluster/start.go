package cluster

import "weensydb/internal/cluster/group"

// skipToStart makes the first record of a database follow its start position. A new leader calls it before it logs
// anything, so founders need not agree on a time. The other shards continue after the positions of shard 0 when they
// get slots.
func (n *Node) skipToStart(at group.Cursor) {
	isNew := at.Position == 0 && n.identity.Shard == 0
	if isNew && group.Supports(n.view.members().Version, group.ClockPositions) {
		n.replica.Rounds().Skip(n.config.Start(), 0)
	}
}
