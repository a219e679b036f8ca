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

const coordinator = 1

func (n *Node) Start(log []Record) {
	n.Phase, n.Votes = "INIT", map[int]bool{}
	if len(log) > 0 {
		n.enter(string(log[len(log)-1]))
	}
	n.SetTimer("wait", 30)
}

func (n *Node) decided() bool { return n.Phase == "COMMIT" || n.Phase == "ABORT" }

func (n *Node) enter(phase string) {
	n.Phase = phase
	n.Persist(Record(phase))
	if n.decided() {
		n.Notify(strings.ToLower(phase), 0)
		if n.ID == coordinator {
			n.broadcast("GLOBAL-" + phase)
		}
	}
}

func (n *Node) broadcast(name string) {
	for _, worker := range n.Others {
		n.Send(worker, name, Body{})
	}
}

func (n *Node) Command(name string, value int) {
	switch {
	case n.Phase != "INIT":
	case name == "begin":
		n.enter("WAIT")
		n.broadcast("VOTE-REQ")
	case name == "yes":
		n.enter("READY")
		n.Send(coordinator, "VOTE-COMMIT", Body{})
	case name == "no":
		n.enter("ABORT")
		n.Send(coordinator, "VOTE-ABORT", Body{})
	}
}

func (n *Node) Receive(from int, name string, body Body) {
	switch {
	case n.decided():
		if name == "VOTE-COMMIT" {
			n.Send(from, "GLOBAL-"+n.Phase, Body{})
		}
	case name == "VOTE-REQ":
		n.Notify("prepare", 0)
	case name == "VOTE-COMMIT":
		if n.Votes[from] = true; len(n.Votes) == len(n.Others) {
			n.enter("COMMIT")
		}
	case name == "GLOBAL-COMMIT":
		n.enter("COMMIT")
	default:
		n.enter("ABORT")
	}
}

func (n *Node) Timeout(name string) {
	if n.Phase == "READY" {
		n.Send(coordinator, "VOTE-COMMIT", Body{}) // which also asks for the decision
		n.SetTimer("wait", 30)
	} else if !n.decided() {
		n.enter("ABORT")
	}
}
