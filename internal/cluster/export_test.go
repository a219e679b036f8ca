package cluster

import (
	"slices"

	"weensydb/internal/backend/watch"
	"weensydb/internal/cluster/group"
	"weensydb/internal/engine"
	"weensydb/internal/storage/store"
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

// WithTable calls f, unless the node has no Table.
func (n *Node) WithTable(f func(*store.Table)) {
	n.table.withEngine(func(e *engine.Engine) { f(e.Table()) })
}

// ReadHistory reads the whole log, as a watch does.
func (n *Node) ReadHistory() error {
	return roundLog{worker: &n.table}.ReadFrom(1)(func(watch.Record) bool { return true })
}
