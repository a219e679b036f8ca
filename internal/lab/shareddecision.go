package lab

import (
	"slices"
	"time"

	"weensydb/internal/lab/finding"
	"weensydb/internal/protocols/commit"
	"weensydb/machine"
	"weensydb/sim"
)

// The nodes that a transaction with a replicated decision has in addition.
const (
	decisionStore = machine.NodeID("s") // stands for a cluster
	successor     = machine.NodeID("m") // a second manager
)

// Their messages. The store answers both with COMMIT or ABORT.
const (
	propose   = "PROPOSE"   // coordinator: commit, if the transaction is undecided
	terminate = "TERMINATE" // successor: abort, if the transaction is undecided
)

// retryTimer is the timer of the successor, and of a coordinator that has proposed.
const retryTimer = "retry"

// sharedDecision returns Transaction(n) with the decision in a store, as package
// commit/transaction keeps it with Config.Store. A lax store is the mutant that accepts a
// commit whenever it has no record.
func sharedDecision(n int, lax bool) *sim.Scenario {
	s := Transaction(n)
	plain := s.New
	s.Nodes = append(s.Nodes, decisionStore, successor)
	s.New = func(id machine.NodeID) machine.Machine {
		switch id {
		case coordinator:
			return &proposer{core: plain(id)}
		case decisionStore:
			return &register{Record: commit.Wait, lax: lax}
		case successor:
			return &finisher{Open: peers(n)}
		}
		return plain(id)
	}
	s.Invariants = []sim.Invariant{
		{Name: agreement, Always: agree},
		{Name: "C2 all have voted", Always: allVoted},
		{Name: "C3 stored before it is said", Always: commitIsStored},
		{Name: "C4 no change of mind", Step: mindKept},
		{Name: decision, Finally: workersDecide},
	}
	s.End = 600 * time.Millisecond
	return s
}

func commitIsStored(w *sim.World) error {
	for m := range w.Messages() {
		if m.Kind == commit.Commit && !slices.ContainsFunc(w.Log(decisionStore), func(r []byte) bool { return string(r) == commit.Commit }) {
			return finding.Errorf("%s sent COMMIT before the store had it", finding.Node("node", m.From))
		}
	}
	return nil
}

// workersDecide requires a decision of every worker that is up, provided that the store and
// the successor are.
func workersDecide(w *sim.World) error {
	if w.Core(decisionStore) == nil || w.Core(successor) == nil {
		return nil
	}
	for _, id := range w.Nodes() {
		if worker, ok := w.Core(id).(*commit.Worker); ok && stateOf(worker) == commit.Ready {
			return undecided(w, id, worker.State().(commit.WorkerState))
		}
	}
	return nil
}

// A register is the store's record of the transaction, which exists in WAIT before the
// transaction begins. It forgets an abort at once, which is the hardest case.
type register struct {
	Record string `json:"record"` // WAIT, COMMIT, or noRecord
	lax    bool
}

const noRecord = "none"

// Step is that of machine.Machine.
func (r *register) Step(e machine.Event) (effects machine.Effects) {
	if n := len(e.Recovered); n > 0 {
		r.Record = string(e.Recovered[n-1])
	}
	if e.Msg == nil || e.Msg.Kind != propose && e.Msg.Kind != terminate {
		return effects
	}
	before := r.Record
	switch {
	case e.Msg.Kind == propose && (before == commit.Wait || r.lax):
		r.Record = commit.Commit
	case before == commit.Wait:
		r.Record = noRecord
	}
	if r.Record != before {
		effects.Persist = [][]byte{[]byte(r.Record)}
	}
	effects.Send = []machine.Msg{{To: e.Msg.From, Kind: commit.Abort}}
	if r.Record == commit.Commit {
		effects.Send[0].Kind = commit.Commit
	}
	return effects
}

// State is that of machine.Machine.
func (r *register) State() any { return *r }

// Clone is that of machine.Machine.
func (r *register) Clone() machine.Machine {
	clone := *r
	return &clone
}

// A proposer is a commit.Coordinator without a log. It holds the decision to commit back
// until the store has accepted it.
type proposer struct {
	core     machine.Machine
	begun    bool   // in this life; otherwise it knows nothing, and must not presume an abort
	proposal []byte // the core's record, while the store has not answered
}

// Step is that of machine.Machine.
func (p *proposer) Step(e machine.Event) machine.Effects {
	_, begins := e.Cmd.(commit.Begin)
	fromStore := e.Msg != nil && e.Msg.From == decisionStore
	switch p.begun = p.begun || begins; {
	case p.proposal != nil && fromStore:
		return p.learn(e.Msg.Kind)
	case p.proposal != nil && e.Timer == retryTimer:
		return p.propose()
	case p.proposal != nil, !p.begun, fromStore, e.Timer == retryTimer:
		return machine.Effects{}
	}
	before := p.core.Clone()
	effects := p.core.Step(e)
	if effects.Persist == nil {
		return effects
	}
	p.core, p.proposal = before, effects.Persist[0]
	return p.propose()
}

func (p *proposer) propose() machine.Effects {
	return machine.Effects{
		Send: []machine.Msg{{To: decisionStore, Kind: propose}}, Timers: []machine.Timer{{Name: retryTimer, After: patience}},
	}
}

// learn gives the store's answer to the core, which is still in WAIT.
func (p *proposer) learn(outcome string) machine.Effects {
	e := machine.Event{Cmd: commit.Cancel{}}
	if outcome == commit.Commit {
		e = machine.Event{Recovered: [][]byte{p.proposal}}
	}
	p.proposal = nil
	return p.core.Step(e)
}

// State is that of machine.Machine.
func (p *proposer) State() any {
	s := p.core.State().(commit.CoordinatorState)
	if p.proposal != nil {
		s.State, s.Silent = propose, nil
	}
	return s
}

// Clone is that of machine.Machine.
func (p *proposer) Clone() machine.Machine { return &proposer{p.core.Clone(), p.begun, p.proposal} }

// A finisher is the successor. After a grace period it asks the workers for their state, and
// if one is READY, it has the store decide and passes the answer on.
type finisher struct {
	Open []machine.NodeID `json:"open"` // workers that are not known to have decided; never changed in place
}

// Step is that of machine.Machine.
func (f *finisher) Step(e machine.Event) (effects machine.Effects) {
	tell := func(kind string) {
		for _, id := range f.Open {
			effects.Send = append(effects.Send, machine.Msg{To: id, Kind: kind})
		}
	}
	switch {
	case e.Msg == nil && len(f.Open) > 0:
		if e.Timer == retryTimer {
			tell(commit.Inquire)
		}
		effects.Timers = []machine.Timer{{Name: retryTimer, After: 2 * patience}}
	case e.Msg == nil:
	case e.Msg.From == decisionStore:
		tell(e.Msg.Kind)
	case e.Msg.Kind == commit.Ready:
		effects.Send = []machine.Msg{{To: decisionStore, Kind: terminate}}
	default:
		f.Open = slices.DeleteFunc(slices.Clone(f.Open), func(id machine.NodeID) bool { return id == e.Msg.From })
	}
	return effects
}

// State is that of machine.Machine.
func (f *finisher) State() any { return *f }

// Clone is that of machine.Machine.
func (f *finisher) Clone() machine.Machine { return &finisher{f.Open} }
