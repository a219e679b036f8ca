package main

type (
	State  struct{ Clock int }
	Body   struct{ Time int }
	Record int
)

func (n *Node) Start(log []Record) {
	if len(log) > 0 {
		n.Clock = int(log[len(log)-1])
	}
}

func (n *Node) Command(name string, value int) {
	n.tick(0)
	if name == "send" {
		n.Send(value, "HELLO", Body{n.Clock})
	}
}

func (n *Node) Receive(from int, name string, body Body) { n.tick(body.Time) }

func (n *Node) Timeout(name string) {}

func (n *Node) tick(seen int) {
	n.Clock = max(n.Clock, seen) + 1
	n.Persist(Record(n.Clock))
	n.Notify("stamp", n.Clock)
}
