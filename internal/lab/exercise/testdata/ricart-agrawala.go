package main

type (
	State struct {
		Clock, Request, Replies int // Request is 0 while the lock is not wanted
		Deferred                []int
	}
	Body   struct{ Time int }
	Record struct{}
)

func (n *Node) Start(log []Record) {}

func (n *Node) Command(name string, value int) {
	if name == "release" {
		for _, other := range n.Deferred {
			n.Send(other, "REPLY", Body{})
		}
		n.Request, n.Deferred = 0, nil
		return
	}
	n.Clock++
	n.Request, n.Replies = n.Clock, 0
	for _, other := range n.Others {
		n.Send(other, "REQUEST", Body{n.Request})
	}
}

func (n *Node) Receive(from int, name string, body Body) {
	n.Clock = max(n.Clock, body.Time)
	earlier := n.Request < body.Time || n.Request == body.Time && n.ID < from
	switch {
	case name == "REPLY":
		if n.Replies++; n.Replies == len(n.Others) {
			n.Notify("enter", 0)
		}
	case n.Request > 0 && (n.Replies == len(n.Others) || earlier):
		n.Deferred = append(n.Deferred, from)
	default:
		n.Send(from, "REPLY", Body{})
	}
}

func (n *Node) Timeout(name string) {}
