package paxos

import "weensydb/machine"

// Acceptor votes on proposals. Both of its fields must survive a crash.
type Acceptor struct {
	Promised int      `json:"promised"` // it rejects lower ballots
	Accepted Proposal `json:"accepted,omitzero"`
}

// Step answers PREPARE and ACCEPT, unless the acceptor has promised a higher ballot. It logs each
// promise and each accepted value before it replies.
func (a *Acceptor) Step(e machine.Event) (out machine.Effects) {
	for _, record := range e.Recovered {
		a.Promised, a.Accepted = ReadRecord(record)
	}
	switch kind, m := receive(e); {
	case kind != "PREPARE" && kind != "ACCEPT":
	case m.Ballot < a.Promised:
		send(&out, "REJECT", Message{Ballot: m.Ballot, Promised: a.Promised}, e.Msg.From)
	case kind == "PREPARE":
		a.Promised = m.Ballot
		persist(&out, a.Promised, a.Accepted)
		send(&out, "PROMISE", Message{Ballot: m.Ballot, Accepted: a.Accepted}, e.Msg.From)
	case kind == "ACCEPT":
		a.Promised = m.Ballot // its PREPARE may have been lost
		a.Accepted = Proposal{m.Ballot, m.Value}
		persist(&out, a.Promised, a.Accepted)
		send(&out, "ACCEPTED", Message{Ballot: m.Ballot}, e.Msg.From)
	}
	return out
}

// State implements machine.Machine.
func (a *Acceptor) State() any { return *a }

// Clone implements machine.Machine.
func (a *Acceptor) Clone() machine.Machine { return new(*a) }
