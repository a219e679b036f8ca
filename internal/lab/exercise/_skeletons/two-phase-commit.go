package main

// State is what a node remembers between events. Add fields here, and to Body and Record, as you need them.
type State struct {
	Phase string // INIT, WAIT, READY, COMMIT or ABORT
}

// Body is the content of a message.
type Body struct{}

// Record is an entry of the log.
type Record struct{}

// Start is a node's first event, also after a crash.
func (n *Node) Start(log []Record) {
	n.Phase = "INIT"
	// Your turn: recover from the log.
}

// Command handles a command from the node's program.
func (n *Node) Command(name string, value int) {
	if name == "begin" && n.Phase == "INIT" {
		n.Phase = "WAIT"
		for _, worker := range n.Others {
			n.Send(worker, "VOTE-REQ", Body{})
		}
	}
	// Your turn: vote on "yes" and "no".
}

// Receive handles a message.
func (n *Node) Receive(from int, name string, body Body) {
	if name == "VOTE-REQ" && n.Phase == "INIT" {
		n.Notify("prepare", 0)
	}
	// Your turn: count votes, and handle the decision.
}

// Timeout handles the expiry of a timer.
func (n *Node) Timeout(name string) {
	// Your turn: in which phases may a node abort on its own, and what can it do in the others?
}
