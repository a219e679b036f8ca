// A second solution, unlike the first: other names, a coordinator that times out long before its
// workers and logs only its decision, and workers that ask each other.
package main

import "slices"

type (
	State struct {
		Outcome         string // "commit" or "abort"
		Open            bool   // the coordinator collects votes
		Yes             []int
		Asked, Prepared bool // of a worker
	}
	Body   struct{ Outcome string }
	Record string // "prepared", or the outcome
)

func (n *Node) Start(log []Record) {
	for _, r := range log {
		if r == "prepared" {
			n.Prepared = true
		} else {
			n.Outcome = string(r)
		}
	}
	if n.Outcome != "" {
		n.Notify(n.Outcome, 0)
	} else if n.ID != 1 {
		n.SetTimer("patience", 45)
	}
}

func (n *Node) finish(outcome string) {
	n.Outcome = outcome
	n.Persist(Record(outcome))
	n.Notify(outcome, 0)
}

func (n *Node) tellOthers(name string) {
	for _, to := range n.Others {
		n.Send(to, name, Body{n.Outcome})
	}
}

func (n *Node) Command(name string, value int) {
	if n.Outcome != "" {
		return
	}
	switch name {
	case "begin":
		n.Open = true
		n.tellOthers("can-commit")
		n.SetTimer("votes", 12)
	case "yes":
		n.Prepared = true
		n.Persist("prepared")
		n.Send(1, "yes", Body{})
	case "no":
		n.finish("abort")
		n.Send(1, "outcome", Body{"abort"})
	}
}

func (n *Node) Receive(from int, name string, body Body) {
	if n.Outcome != "" {
		if name == "query" {
			n.Send(from, "outcome", Body{n.Outcome})
		}
		return
	}
	switch name {
	case "can-commit":
		if !n.Asked && !n.Prepared {
			n.Asked = true
			n.Notify("prepare", 0)
		}
	case "yes":
		if !slices.Contains(n.Yes, from) {
			n.Yes = append(n.Yes, from)
		}
		if n.Open && len(n.Yes) == 2 {
			n.finish("commit")
			n.tellOthers("outcome")
		}
	case "outcome":
		n.finish(body.Outcome)
	case "query":
		if !n.Prepared {
			n.finish("abort")
			n.Send(from, "outcome", Body{"abort"})
		}
	}
}

func (n *Node) Timeout(name string) {
	switch {
	case n.Outcome != "":
	case n.Prepared:
		n.tellOthers("query")
		n.SetTimer("patience", 45)
	default:
		n.finish("abort")
		n.tellOthers("outcome")
	}
}
