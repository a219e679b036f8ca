package commit

import (
	"slices"
	"time"

	"weensydb/machine"
)

// Coordinator decides whether a transaction happens.
type Coordinator struct {
	patience time.Duration
	now      CoordinatorState
}

// CoordinatorState is what a Coordinator knows, and, when it has committed, its log.
// Its slices never change.
type CoordinatorState struct {
	State   string           `json:"state"`
	Workers []machine.NodeID `json:"workers,omitempty"`
	Silent  []machine.NodeID `json:"silent,omitempty"` // have not voted yet; or not acknowledged
}

// NewCoordinator returns the Coordinator of one transaction, which waits for votes
// so long at most, and for an acknowledgement before it asks for it again.
func NewCoordinator(patience time.Duration) *Coordinator {
	return &Coordinator{patience, CoordinatorState{State: Init}}
}

// Step handles one event: a command, a restart, a message or a timeout. It implements
// machine.Machine.
func (c *Coordinator) Step(e machine.Event) machine.Effects {
	switch cmd := e.Cmd.(type) {
	case Begin:
		return c.begin(cmd.Workers)
	case Cancel:
		return c.abort()
	}
	switch {
	case e.Recovered != nil: // a restart: only a COMMIT can be in the log
		restore(e.Recovered, &c.now)
		return c.announce()
	case e.Msg != nil:
		return c.receive(e.Msg)
	case e.Timer == silence && c.now.State == Wait: // a timeout: a vote is missing
		return c.abort()
	case e.Timer == silence: // a timeout: an ACK is missing
		return c.remind()
	}
	return machine.Effects{}
}

// begin sends Prepare (VOTE-REQ) to every worker, and waits for the votes.
func (c *Coordinator) begin(workers []machine.NodeID) machine.Effects {
	if c.now.State != Init {
		return machine.Effects{}
	}
	if !valid(workers) {
		return c.abort()
	}
	workers = slices.Clone(workers)
	c.now = CoordinatorState{State: Wait, Workers: workers, Silent: workers}
	return machine.Effects{Send: to(workers, Prepare, encode(workers)), Timers: wait(c.patience)}
}

// receive counts votes and acknowledgements. Silent lists the workers that have not answered yet.
func (c *Coordinator) receive(m *machine.Msg) machine.Effects {
	switch state := c.now.State; {
	case m.Kind == Inquire:
		return c.answer(m.From)
	case !slices.Contains(c.now.Silent, m.From):
		return machine.Effects{} // a duplicate, or not from a worker
	case state == Wait && m.Kind == No: // one VOTE-ABORT is enough
		return c.abort()
	case state == Wait && m.Kind == Yes, state == Commit && m.Kind == Ack: // Yes is VOTE-COMMIT
		c.now.Silent = without(c.now.Silent, m.From)
		if len(c.now.Silent) > 0 {
			return machine.Effects{}
		}
		if state == Wait {
			return c.commit() // every worker has voted to commit
		}
		return machine.Effects{Timers: stopped(), Notify: []any{Finished{}}}
	}
	return machine.Effects{}
}

// answer replies to an inquiry. A coordinator in INIT has restarted with an empty log, so it
// cannot have committed, and answers Abort (GLOBAL-ABORT).
func (c *Coordinator) answer(worker machine.NodeID) machine.Effects {
	state := c.now.State
	if state == Init {
		state = Abort
	}
	return machine.Effects{Send: []machine.Msg{{To: worker, Kind: state}}}
}

// commit logs COMMIT, and then sends Commit (GLOBAL-COMMIT). The transaction is committed as soon
// as the record is on disk.
func (c *Coordinator) commit() machine.Effects {
	c.now.State, c.now.Silent = Commit, c.now.Workers
	e := c.announce() // these messages leave only after the record below is on disk
	e.Persist = [][]byte{encode(c.now)}
	return e
}

// announce tells the workers and the program of a COMMIT, if that was decided.
func (c *Coordinator) announce() machine.Effects {
	e := c.remind()
	if c.now.State == Commit {
		e.Notify = []any{Decided{State: Commit}}
	}
	return e
}

// remind sends Commit (GLOBAL-COMMIT) to the workers that have not acknowledged it.
func (c *Coordinator) remind() machine.Effects {
	if c.now.State != Commit {
		return machine.Effects{}
	}
	return machine.Effects{Send: to(c.now.Silent, Commit, nil), Timers: wait(c.patience)}
}

// abort decides ABORT and sends Abort (GLOBAL-ABORT), unless there is a decision already. It logs
// nothing: a worker that misses the message inquires, and a coordinator without a record answers
// ABORT (presumed abort).
func (c *Coordinator) abort() machine.Effects {
	if c.now.State != Init && c.now.State != Wait {
		return machine.Effects{}
	}
	c.now.State, c.now.Silent = Abort, nil
	return machine.Effects{
		Send:   to(c.now.Workers, Abort, nil),
		Timers: stopped(),
		Notify: []any{Decided{State: Abort}, Finished{}},
	}
}

// State implements machine.Machine. It returns a CoordinatorState.
func (c *Coordinator) State() any { return c.now }

// Clone implements machine.Machine.
func (c *Coordinator) Clone() machine.Machine {
	clone := *c
	return &clone
}
