package main

type (
	State  struct{ Electing, Outranked bool }
	Body   struct{}
	Record struct{}
)

func (n *Node) Start(log []Record) { n.elect() }

func (n *Node) Command(name string, value int) { n.elect() }

func (n *Node) elect() {
	n.Electing, n.Outranked = true, false
	for _, higher := range n.Nodes[n.ID:] {
		n.Send(higher, "ELECTION", Body{})
	}
	n.SetTimer("wait", 10)
}

func (n *Node) Receive(from int, name string, body Body) {
	switch {
	case name == "ELECTION":
		n.Send(from, "OK", Body{})
		if !n.Electing {
			n.elect()
		}
	case name == "OK" && n.Electing:
		n.Outranked = true
		n.SetTimer("wait", 30)
	case name == "COORDINATOR":
		n.follow(from)
	}
}

func (n *Node) Timeout(name string) {
	if n.Outranked {
		n.elect()
		return
	}
	for _, lower := range n.Nodes[:n.ID-1] {
		n.Send(lower, "COORDINATOR", Body{})
	}
	n.follow(n.ID)
}

func (n *Node) follow(leader int) {
	n.Electing = false
	n.CancelTimer("wait")
	n.Notify("leader", leader)
}
