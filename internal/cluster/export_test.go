package cluster

import (
	"slices"

	"weensydb/internal/cluster/group"
)

// Membership returns the newest committed membership that the node knows.
func (n *Node) Membership() group.Membership { return n.view.members() }

// SetMemoryLimit sets the smallest limit among the members, as the node knows it.
func (n *Node) SetMemoryLimit(limit int64) {
	n.step(func() {
		n.view.mu.Lock()
		defer n.view.mu.Unlock()
		n.view.membership.Members = slices.Clone(n.view.membership.Members)
		n.view.membership.Members[0].Memory = limit
	})
	n.table.setMemory(limit)
}
