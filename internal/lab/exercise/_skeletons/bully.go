package main

// State is what a node remembers between events. Add fields here, and to Body and Record, as you need them.
type State struct {
	Leader int // 0 if it is not known
}

// Body is the content of a message.
type Body struct{}

// Record is an entry of the log.
type Record struct{}

// Start is a node's first event, also after a crash.
func (n *Node) Start(log []Record) {
	n.Command("elect", 0)
}

// Command handles a command from the node's program.
func (n *Node) Command(name string, value int) {
	for _, other := range n.Others {
		if other > n.ID {
			n.Send(other, "ELECTION", Body{})
		}
	}
	n.SetTimer("answer", 10)
}

// Receive handles a message.
func (n *Node) Receive(from int, name string, body Body) {
	// Your turn: handle ELECTION, OK and COORDINATOR.
}

// Timeout handles the expiry of a timer.
func (n *Node) Timeout(name string) {
	// Your turn: win if no higher node has answered. What if one answered, and then died?
}
