package main

type (
	State struct {
		Pending int            // the client's call, or 0
		Latest  map[int]Record // the server's latest call from each client
	}
	Body   struct{ Call int }
	Record struct {
		Call  int
		Reply string // empty during the execution
	}
)

func (n *Node) Start(log []Record) {
	n.Latest = map[int]Record{}
	for _, r := range log {
		n.Latest[r.Call/100] = r
	}
}

func (n *Node) Command(name string, value int) {
	if name == "call" {
		n.Pending = value
		n.Timeout("retry")
		return
	}
	n.Latest[value/100] = Record{value, "return"}
	n.Send(value/100, "return", Body{value})
}

func (n *Node) Receive(from int, name string, body Body) {
	switch latest := n.Latest[from]; {
	case name != "request":
		if body.Call == n.Pending {
			n.Pending = 0
			n.CancelTimer("retry")
			n.Notify(name, body.Call)
		}
	case body.Call > latest.Call:
		n.Latest[from] = Record{body.Call, ""}
		n.Persist(Record{body.Call, "unknown"})
		n.Notify("execute", body.Call)
	case body.Call == latest.Call && latest.Reply != "":
		n.Send(from, latest.Reply, body)
	}
}

func (n *Node) Timeout(name string) {
	n.Send(1, "request", Body{n.Pending})
	n.SetTimer("retry", 15)
}
