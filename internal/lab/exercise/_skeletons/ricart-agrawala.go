package main

// State is what a node remembers between events. Add fields here, and to Body and Record, as you need them.
type State struct {
	Phase string // RELEASED, WANTED or HELD
}

// Body is the content of a message.
type Body struct{}

// Record is an entry of the log.
type Record struct{}

// Start is a node's first event, also after a crash.
func (n *Node) Start(log []Record) {
	n.Phase = "RELEASED"
}

// Command handles a command from the node's program.
func (n *Node) Command(name string, value int) {
	if name == "acquire" {
		n.Phase = "WANTED"
		for _, other := range n.Others {
			n.Send(other, "REQUEST", Body{})
		}
	}
	// Your turn: give the request a Lamport timestamp, and handle "release".
}

// Receive handles a message.
func (n *Node) Receive(from int, name string, body Body) {
	// Your turn: reply to a REQUEST or defer it, and notify "enter" after the last REPLY.
}

// Timeout handles the expiry of a timer.
func (n *Node) Timeout(name string) {}
