package paxos

import (
	"slices"
	"time"

	"weensydb/machine"
)

// Propose is the command to propose a value. A proposer takes one after each start.
type Propose string

// String returns the label in a trace.
func (p Propose) String() string { return "propose " + string(p) }

// Decided is the notice that a value is chosen.
type Decided string

// String returns the label in a trace.
func (d Decided) String() string { return "decided " + string(d) }

// Config has the settings of a Proposer.
type Config struct {
	ID, Proposers int // proposer 1 of 2 owns the ballots 1, 3, 5 and so on
	Acceptors     []machine.NodeID
	Timeout       time.Duration // of a ballot
	Slot          time.Duration // the unit of back-off; 0: retry at once
}

// Proposer runs ballots until it learns the chosen value.
type Proposer struct {
	Config `json:"-"`
	Phase  string           `json:"state"`
	Ballot int              `json:"ballot,omitzero"`
	Value  string           `json:"value,omitzero"`
	Votes  []machine.NodeID `json:"votes,omitempty"` // in this phase

	adopted    int // the ballot in which Value was accepted, according to this ballot's promises
	rival      int // the ballot that the latest REJECT named
	rejections int
}

// NewProposer returns an idle proposer.
func NewProposer(c Config) *Proposer { return &Proposer{Config: c, Phase: "IDLE"} }

// Step runs the two phases of a ballot. After promises from a majority, the proposer sends ACCEPT
// with the latest value that they report, or else with its own. The value is chosen once a
// majority has accepted it.
func (p *Proposer) Step(e machine.Event) (out machine.Effects) {
	for _, record := range e.Recovered {
		p.Ballot, _ = ReadRecord(record)
	}
	if value, ok := e.Cmd.(Propose); ok && p.Phase == "IDLE" {
		p.Value = string(value)
		p.prepare(&out)
	}
	switch kind, m := receive(e); {
	case e.Timer == "retry" || e.Timer == "back-off":
		p.prepare(&out)
	case m.Ballot != p.Ballot: // a reply to an earlier ballot
	case kind == "PROMISE" && p.Phase == "PREPARING":
		if m.Accepted.Ballot > p.adopted { // this value may already be chosen
			p.adopted, p.Value = m.Accepted.Ballot, m.Accepted.Value
		}
		if p.vote(e.Msg.From) {
			p.Phase, p.Votes, p.adopted = "PROPOSING", nil, 0
			send(&out, "ACCEPT", Message{Ballot: p.Ballot, Value: p.Value}, p.Acceptors...)
		}
	case kind == "ACCEPTED" && p.Phase == "PROPOSING":
		if p.vote(e.Msg.From) {
			p.Phase, p.Votes = "DECIDED", nil
			out.Timers = []machine.Timer{{Name: "retry", After: -1}}
			out.Notify = []any{Decided(p.Value)}
		}
	case kind == "REJECT" && (p.Phase == "PREPARING" || p.Phase == "PROPOSING"):
		p.Phase, p.Votes, p.rival = "REJECTED", nil, m.Promised
		out.Timers = []machine.Timer{{Name: "retry", After: -1}, {Name: "back-off", After: p.backOff(e.Rand)}}
	}
	return out
}

// prepare starts a ballot that is above all that the proposer knows.
func (p *Proposer) prepare(out *machine.Effects) {
	p.Ballot = max(p.Ballot, p.rival) + 1
	for (p.Ballot-p.ID)%p.Proposers != 0 { // it belongs to another proposer
		p.Ballot++
	}
	p.Phase, p.Votes, p.adopted = "PREPARING", nil, 0
	persist(out, p.Ballot, Proposal{}) // a restart must not reuse it for another value
	send(out, "PREPARE", Message{Ballot: p.Ballot}, p.Acceptors...)
	out.Timers = []machine.Timer{{Name: "retry", After: p.Timeout}}
}

// vote counts each acceptor once, and reports whether a majority has voted.
func (p *Proposer) vote(from machine.NodeID) bool {
	if !slices.Contains(p.Votes, from) {
		p.Votes = append(slices.Clone(p.Votes), from) // clones share the old slice
	}
	return len(p.Votes) > len(p.Acceptors)/2
}

// backOff returns a random wait, whose range doubles with each rejection up to 16 slots.
func (p *Proposer) backOff(random uint64) time.Duration {
	p.rejections++
	return p.Slot * time.Duration(random%(1<<min(p.rejections, 4)))
}

// State implements machine.Machine.
func (p *Proposer) State() any { return *p }

// Clone implements machine.Machine.
func (p *Proposer) Clone() machine.Machine { return new(*p) }
