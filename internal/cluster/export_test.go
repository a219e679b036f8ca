package cluster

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
