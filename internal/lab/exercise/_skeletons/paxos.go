package main

// State is what a node remembers between events. Add fields here, and to Body and Record, as you need them.
type State struct {
	Ballot int // of this proposer
	Value  int // that it proposes
}

// Body is the content of a message.
type Body struct {
	Ballot int
}

// Record is an entry of the log.
type Record struct{}

// Start is a node's first event, also after a crash.
func (n *Node) Start(log []Record) {
	// Your turn: recover what an acceptor and a proposer must not forget.
}

// Command handles a command from the node's program.
func (n *Node) Command(name string, value int) {
	n.Ballot, n.Value = n.ID, value
	for _, acceptor := range n.Nodes {
		n.Send(acceptor, "PREPARE", Body{Ballot: n.Ballot})
	}
	// Your turn: never use a ballot twice.
}

// Receive handles a message.
func (n *Node) Receive(from int, name string, body Body) {
	// Your turn: handle PREPARE, PROMISE, ACCEPT and ACCEPTED.
}

// Timeout handles the expiry of a timer.
func (n *Node) Timeout(name string) {
	// Your turn: try again with a higher ballot.
}
