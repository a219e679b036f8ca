// A third solution: a node calls its own acceptor instead of sending to it, and one that knows the
// decision adds it to every answer.
package main

type (
	State struct {
		Record
		Own, Ballot, Phase int
		Best               Body // the promise with the highest accepted ballot
		Replied            [4]bool
		Decision           int
	}
	Body   struct{ Ballot, Accepted, Value int }
	Record struct{ Promised, Accepted, Value int }
)

func (n *Node) Start(log []Record) {
	for _, r := range log {
		n.Record = r
	}
}

func (n *Node) Command(name string, value int) {
	n.Own = value
	n.SetTimer("ballot", 0)
}

// Timeout begins a ballot. Its own promise logs it.
func (n *Node) Timeout(name string) {
	n.Ballot, n.Best = (n.Promised/4+1)*4+n.ID, Body{Value: n.Own}
	n.SetTimer("ballot", 25+2*n.Random)
	n.begin(1, "PREPARE")
}

func (n *Node) begin(phase int, name string) {
	n.Phase, n.Replied = phase, [4]bool{}
	for _, to := range n.Nodes {
		n.tell(to, name, Body{Ballot: n.Ballot, Value: n.Best.Value})
	}
}

func (n *Node) tell(to int, name string, body Body) {
	if to == n.ID {
		n.Receive(to, name, body)
	} else {
		n.Send(to, name, body)
	}
}

func (n *Node) Receive(from int, name string, body Body) {
	switch name {
	case "DECIDED":
		n.Decision = body.Value
		n.CancelTimer("ballot")
		n.Notify("decide", n.Decision)
	case "PREPARE", "ACCEPT":
		if n.Decision > 0 {
			n.Send(from, "DECIDED", Body{Value: n.Decision})
		}
		n.onRequest(from, name, body)
	case "PROMISE":
		n.onReply(from, 1, body)
	case "ACCEPTED":
		n.onReply(from, 2, body)
	}
}

func (n *Node) onRequest(from int, name string, body Body) {
	switch {
	case body.Ballot < n.Promised:
	case name == "PREPARE":
		n.Promised = body.Ballot
		n.Persist(n.Record)
		n.tell(from, "PROMISE", Body{body.Ballot, n.Accepted, n.Value})
	default:
		n.Record = Record{body.Ballot, body.Ballot, body.Value}
		n.Persist(n.Record)
		n.tell(from, "ACCEPTED", Body{Ballot: body.Ballot})
	}
}

func (n *Node) onReply(from, phase int, body Body) {
	if phase != n.Phase || body.Ballot != n.Ballot {
		return
	}
	if body.Accepted > n.Best.Accepted {
		n.Best = body
	}
	n.Replied[from] = true
	switch count := n.replies(); {
	case count < 2:
	case phase == 1:
		n.begin(2, "ACCEPT")
	default:
		n.begin(3, "DECIDED")
	}
}

func (n *Node) replies() (count int) {
	for _, replied := range n.Replied {
		if replied {
			count++
		}
	}
	return count
}
