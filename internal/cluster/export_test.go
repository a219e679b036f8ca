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
