// A third solution: a worker in READY asks all other nodes, after a restart at once, and otherwise
// only when the coordinator has long timed out.
package main

import "strings"

type (
	State struct {
		Phase string
		Votes map[int]bool
	}
	Body   struct{}
	Record string
)

func (n *Node) Start(log []Record) {
	n.Phase, n.Votes = "INIT", map[int]bool{}
	if len(log) == 0 {
		n.SetTimer("wait", 30)
		return
	}
	n.Phase = string(log[len(log)-1])
	n.Timeout("wait")
}

func (n *Node) decided() bool { return n.Phase == "COMMIT" || n.Phase == "ABORT" }

func (n *Node) enter(phase string) {
	n.Phase = phase
	n.Persist(Record(phase))
}

func (n *Node) decide(decision string) {
	n.Phase = decision
	n.Persist(Record(decision))
	n.Notify(strings.ToLower(decision), 0)
	if n.ID == 1 {
		n.broadcast("GLOBAL-" + decision)
	}
}

func (n *Node) broadcast(name string) {
	for _, to := range n.Others {
		n.Send(to, name, Body{})
	}
}

func (n *Node) Command(name string, value int) {
	if n.Phase != "INIT" {
		return
	}
	switch name {
	case "begin":
		n.enter("WAIT")
		n.broadcast("VOTE-REQ")
		n.SetTimer("wait", 10)
	case "yes":
		n.enter("READY")
		n.Send(1, "VOTE-COMMIT", Body{})
		n.SetTimer("wait", 30)
	case "no":
		n.decide("ABORT")
		n.Send(1, "VOTE-ABORT", Body{})
	}
}

func (n *Node) Receive(from int, name string, body Body) {
	if name == "DECISION-REQ" {
		n.answer(from)
		return
	}
	if n.decided() {
		return
	}
	switch name {
	case "VOTE-REQ":
		n.Notify("prepare", 0)
	case "VOTE-COMMIT":
		if n.Votes[from] = true; len(n.Votes) == len(n.Others) {
			n.decide("COMMIT")
		}
	case "GLOBAL-COMMIT":
		n.decide("COMMIT")
	default:
		n.decide("ABORT")
	}
}

func (n *Node) answer(from int) {
	if n.Phase == "INIT" {
		n.decide("ABORT") // which binds it
	}
	if n.decided() {
		n.Send(from, "GLOBAL-"+n.Phase, Body{})
	}
}

func (n *Node) Timeout(name string) {
	switch n.Phase {
	case "INIT", "WAIT":
		n.decide("ABORT")
	case "READY":
		n.broadcast("DECISION-REQ")
		n.SetTimer("wait", 30)
	default:
		n.Notify(strings.ToLower(n.Phase), 0)
	}
}
