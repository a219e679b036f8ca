// A second solution, unlike the first: other names, long timeouts, refusals, an announcement of the
// decision, a log of changes, and one proposal at a time.
package main

import "slices"

type (
	State struct {
		Min, LastBallot, LastValue int // of the acceptor

		Round, Seen, Own, Value, Highest int // of the proposer
		Phase                            int // 1 or 2, and 0 while it is idle
		Promisers, Accepters             []int

		Chosen int
	}
	Body   struct{ N, LastBallot, Value int }
	Record struct {
		Kind     string
		N, Value int
	}
)

func (n *Node) ballot() int { return n.Round*len(n.Nodes) + n.ID - 1 }

func (n *Node) Start(log []Record) {
	for _, r := range log {
		switch r.Kind {
		case "round":
			n.Round = r.N
		case "promise":
			n.Min = r.N
		case "accept":
			n.Min, n.LastBallot, n.LastValue = r.N, r.N, r.Value
		}
	}
}

func (n *Node) Command(name string, value int) {
	if n.Phase == 0 {
		n.Own = value
		n.Timeout("again")
	}
}

func (n *Node) Timeout(name string) {
	if n.Chosen != 0 {
		return
	}
	n.Round = max(n.Round, n.Seen/len(n.Nodes)) + 1
	n.Persist(Record{Kind: "round", N: n.Round})
	n.Phase, n.Value, n.Highest, n.Promisers, n.Accepters = 1, n.Own, 0, nil, nil
	n.broadcast("p1a", Body{N: n.ballot()})
	n.SetTimer("again", 40+n.Random)
}

func (n *Node) broadcast(name string, body Body) {
	for _, to := range n.Nodes {
		n.Send(to, name, body)
	}
}

func (n *Node) Receive(from int, name string, body Body) {
	switch name {
	case "p1a":
		if body.N > n.Min {
			n.Min = body.N
			n.Persist(Record{Kind: "promise", N: body.N})
			n.Send(from, "p1b", Body{body.N, n.LastBallot, n.LastValue})
		} else {
			n.Send(from, "refuse", Body{N: n.Min})
		}
	case "p2a":
		if body.N >= n.Min {
			n.Min, n.LastBallot, n.LastValue = body.N, body.N, body.Value
			n.Persist(Record{"accept", body.N, body.Value})
			n.Send(from, "p2b", Body{N: body.N})
		}
	case "p1b":
		n.onPromise(from, body)
	case "p2b":
		n.onAccepted(from, body)
	case "refuse":
		n.Seen = max(n.Seen, body.N)
	case "chosen":
		n.Chosen = body.Value
		n.Notify("decide", n.Chosen)
	}
}

func (n *Node) onPromise(from int, body Body) {
	if n.Phase != 1 || body.N != n.ballot() || slices.Contains(n.Promisers, from) {
		return
	}
	n.Promisers = append(n.Promisers, from)
	if body.LastBallot > n.Highest {
		n.Highest, n.Value = body.LastBallot, body.Value
	}
	if len(n.Promisers) >= 2 {
		n.Phase = 2
		n.broadcast("p2a", Body{N: n.ballot(), Value: n.Value})
	}
}

func (n *Node) onAccepted(from int, body Body) {
	if n.Phase != 2 || body.N != n.ballot() || slices.Contains(n.Accepters, from) {
		return
	}
	n.Accepters = append(n.Accepters, from)
	if len(n.Accepters) >= 2 {
		n.broadcast("chosen", Body{Value: n.Value})
	}
}
