package main

// State is what a node remembers between events. Add fields here, and to Body and Record, as you need them.
type State struct {
	Clock int
}

// Body is the content of a message.
type Body struct{}

// Record is an entry of the log.
type Record struct{}

// Start is a node's first event, also after a crash.
func (n *Node) Start(log []Record) {
	// Your turn: do not reuse timestamps after a crash.
}

// Command handles a command from the node's program.
func (n *Node) Command(name string, value int) {
	n.Clock++
	if name == "send" {
		n.Send(value, "HELLO", Body{})
	}
	n.Notify("stamp", n.Clock)
	// Your turn: tell the receiver what it needs to know.
}

// Receive handles a message.
func (n *Node) Receive(from int, name string, body Body) {
	n.Clock++
	n.Notify("stamp", n.Clock)
	// Your turn: this counter ignores the sender's clock.
}

// Timeout handles the expiry of a timer.
func (n *Node) Timeout(name string) {}
