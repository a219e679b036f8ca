package cluster

import "weensydb/internal/cluster/group"

// Membership returns the newest committed membership that the node knows.
func (n *Node) Membership() group.Membership { return n.view.members() }

// SetMemoryLimit sets the smallest limit among the members, as the node knows it.
func (n *Node) SetMemoryLimit(limit int64) { n.table.setMemory(limit) }
