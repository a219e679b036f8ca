package main

type (
	State struct {
		Record
		Awaiting       string // the reply that the proposer counts
		Votes          map[int]bool
		Best, Proposal int // the highest accepted ballot among the promises, and the value to propose
	}
	Body   struct{ Ballot, Accepted, Value int }
	Record struct{ Ballot, Promised, Accepted, Value int }
)

func (n *Node) Start(log []Record) {
	if len(log) > 0 {
		n.Record = log[len(log)-1]
	}
}

func (n *Node) Command(name string, value int) {
	n.Proposal = value
	n.Timeout("retry")
}

func (n *Node) Timeout(name string) {
	n.Ballot, n.Best = (max(n.Ballot, n.Promised)/10+1)*10+n.ID, 0
	n.Persist(n.Record) // the ballot
	n.ask("PREPARE", "PROMISE")
	n.SetTimer("retry", 10+2*n.Random)
}

func (n *Node) ask(request, reply string) {
	n.Awaiting, n.Votes = reply, map[int]bool{}
	for _, acceptor := range n.Nodes {
		n.Send(acceptor, request, Body{Ballot: n.Ballot, Value: n.Proposal})
	}
}

func (n *Node) Receive(from int, name string, body Body) {
	switch {
	case name == "PREPARE" && body.Ballot >= n.Promised:
		n.Promised = body.Ballot
		n.Persist(n.Record) // the promise
		n.Send(from, "PROMISE", Body{body.Ballot, n.Accepted, n.Value})
	case name == "ACCEPT" && body.Ballot >= n.Promised:
		n.Promised, n.Accepted, n.Value = body.Ballot, body.Ballot, body.Value
		n.Persist(n.Record) // the value
		n.Send(from, "ACCEPTED", Body{Ballot: body.Ballot})
	case name == n.Awaiting && body.Ballot == n.Ballot:
		if body.Accepted > n.Best {
			n.Best, n.Proposal = body.Accepted, body.Value
		}
		if n.Votes[from] = true; len(n.Votes) <= len(n.Nodes)/2 {
			return
		}
		if name == "PROMISE" {
			n.ask("ACCEPT", "ACCEPTED")
			return
		}
		n.Awaiting = ""
		n.CancelTimer("retry")
		n.Notify("decide", n.Proposal)
	}
}
