package cluster

import (
	"fmt"

	"weensydb/internal/cluster/transport"
	"weensydb/internal/engine"
)

// checkMemory stops a node whose memory limit was lowered below the size of the data. The leader
// would adopt that limit and refuse all writes. Each step calls it until the node has caught up.
func (n *Node) checkMemory() {
	limit, members := n.config.Engine.Memory, n.view.members()
	if me, _ := members.Find(n.identity.Node); limit < members.Memory(me.Memory) {
		if stats, _ := n.table.stats(); stats.Bytes > engine.ItemsMemory(limit, n.identity.MaxItemSize) {
			n.replica.Stop(n.tooLittleMemory())
			return
		}
	}
	_, caughtUp := n.view.current()
	n.memoryChecked.Store(caughtUp)
}

func (n *Node) tooLittleMemory() error {
	return &transport.Refusal{
		Cause: transport.WrongLimit,
		Text:  fmt.Sprintf("the cluster's data does not fit in this node's memory limit of %d bytes; raise --memory", n.config.Engine.Memory),
	}
}
