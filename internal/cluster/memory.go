package cluster

import (
	"fmt"

	"weensydb/internal/cluster/transport"
	"weensydb/internal/engine"
	"weensydb/store"
)

// checkMemory stops a node whose memory limit was lowered below the size of the data. The leader
// would adopt that limit and refuse all writes. Each step calls it until the node has caught up.
func (n *Node) checkMemory() {
	limit, members := n.config.Engine.Memory, n.view.members()
	_, caughtUp := n.view.current()
	me, _ := members.Find(n.identity.Node)
	if lowered := limit < members.Memory(me.Memory); lowered && !n.dataFits(caughtUp) {
		n.replica.Stop(n.tooLittleMemory())
		return
	}
	n.memoryChecked.Store(caughtUp)
}

// dataFits reports whether the node's own limit holds its data. Evictions may be still to come in the
// log, and leave gaps in a follower's pages.
func (n *Node) dataFits(caughtUp bool) bool {
	stats, _ := n.table.stats()
	room := engine.ItemsMemory(n.config.Engine.Memory, n.identity.MaxItemSize)
	switch {
	case stats.Eviction == store.EvictNone:
		return stats.Bytes <= room
	case !caughtUp:
		room = engine.ReplayRoom(room)
	}
	return stats.Live+stats.IndexBytes <= room
}

func (n *Node) tooLittleMemory() error {
	return &transport.Refusal{
		Cause: transport.WrongLimit,
		Text:  fmt.Sprintf("the cluster's data does not fit in this node's memory limit of %d bytes; raise --memory", n.config.Engine.Memory),
	}
}
