package cluster

import "weensydb/internal/cluster/group"

// Membership returns the newest committed membership that the node knows.
func (n *Node) Membership() group.Membership { return n.view.members() }

// PauseLoop holds up the Replica, as a process pause would, until resume is called.
func (n *Node) PauseLoop() (resume func()) {
	paused, resumed := make(chan struct{}), make(chan struct{})
	go n.step(func() {
		close(paused)
		<-resumed
	})
	<-paused
	return func() { close(resumed) }
}

// SetMemoryLimit sets the smallest limit among the members, as the node knows it.
func (n *Node) SetMemoryLimit(limit int64) { n.table.setMemory(limit) }
