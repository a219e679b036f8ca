package main

// State is what a node remembers between events. Add fields here, and to Body and Record, as you need them.
type State struct{}

// Body is the content of a message.
type Body struct {
	Call int
}

// Record is an entry of the log.
type Record struct{}

// Start is a node's first event, also after a crash.
func (n *Node) Start(log []Record) {
	// Your turn: which calls may the server have executed before it crashed?
}

// Command handles a command from the node's program.
func (n *Node) Command(name string, value int) {
	if name == "call" {
		n.Send(1, "REQUEST", Body{Call: value})
	} else { // "done"
		n.Send(value/100, "REPLY", Body{Call: value})
	}
}

// Receive handles a message.
func (n *Node) Receive(from int, name string, body Body) {
	if name == "REQUEST" {
		n.Notify("execute", body.Call)
	} else {
		n.Notify("return", body.Call)
	}
	// Your turn: recognize duplicate and stale messages.
}

// Timeout handles the expiry of a timer.
func (n *Node) Timeout(name string) {
	// Your turn: repeat a request that got no reply.
}
