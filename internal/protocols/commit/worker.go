package commit

import (
	"slices"
	"time"

	"weensydb/machine"
)

// Worker does its part of a transaction, or nothing. Its program does the work and
// takes the locks while it is in INIT; unless it says Cancel, the Worker votes YES.
type Worker struct {
	patience time.Duration
	now      WorkerState
}

// WorkerState is what a Worker knows, and its log. Its slices never change.
type WorkerState struct {
	State       string           `json:"state"`
	Locks       []string         `json:"locks,omitempty"` // held
	Coordinator machine.NodeID   `json:"coordinator,omitempty"`
	Peers       []machine.NodeID `json:"peers,omitempty"` // the other workers

	// Of a worker in READY that has asked; none of it is ever logged.
	Asked   bool             `json:"asked,omitempty"`
	Unsure  []machine.NodeID `json:"unsure,omitempty"` // peers that do not know either
	Blocked bool             `json:"blocked,omitempty"`
	Since   time.Duration    `json:"since,omitempty"` // when it was blocked, by its clock
}

// NewWorker returns the Worker of one transaction that holds these locks. It waits
// so long for PREPARE, and then for the decision before it asks, and asks again.
func NewWorker(patience time.Duration, locks ...string) *Worker {
	return &Worker{patience, WorkerState{State: Init, Locks: slices.Clone(locks)}}
}

// Step handles one event: a restart, a message, a timeout or a command. It implements
// machine.Machine.
func (w *Worker) Step(e machine.Event) machine.Effects {
	switch _, cancelled := e.Cmd.(Cancel); {
	case e.Recovered != nil:
		return w.recover(e.Recovered, e.Now)
	case e.Msg != nil:
		return w.receive(e.Msg, e.Now)
	case e.Timer == silence && w.now.State == Ready: // it has voted, so it must not decide alone
		return w.ask(e.Now)
	case (e.Timer == silence || cancelled) && w.now.State == Init: // it has not voted, so it may
		return w.decide(Abort, e.Now)
	}
	return machine.Effects{}
}

// recover resumes in the state of the last log record. In READY it must find out the decision.
func (w *Worker) recover(log [][]byte, now time.Duration) machine.Effects {
	restore(log, &w.now)
	switch w.now.State {
	case Init:
		return machine.Effects{Timers: wait(w.patience)}
	case Ready:
		return w.ask(now)
	}
	return machine.Effects{Notify: []any{Decided{State: w.now.State}}}
}

// receive handles a message. Commit and Abort are the decision: GLOBAL-COMMIT or GLOBAL-ABORT
// from the coordinator, or the state of another worker that already knows it.
func (w *Worker) receive(m *machine.Msg, now time.Duration) machine.Effects {
	state := w.now.State
	switch {
	case m.Kind == Prepare: // VOTE-REQ
		return w.vote(m)
	case m.Kind == Inquire:
		return w.answer(m.From, now)
	case m.Kind == Abort && (state == Init || state == Ready):
		return w.decide(Abort, now)
	case m.Kind == Commit && (state == Ready || state == Commit):
		return w.commit(m.From, now)
	case m.Kind == Ready && state == Ready && w.now.Asked: // that worker is waiting too
		return w.doubt(m.From, now)
	}
	return machine.Effects{}
}

// vote answers Prepare (VOTE-REQ). The worker logs READY before it sends its vote, so that a
// crash cannot make it forget that it has promised to commit.
func (w *Worker) vote(m *machine.Msg) machine.Effects {
	var e machine.Effects
	workers, ok := decodeWorkers(m.Body)
	if w.now.State == Init && ok && slices.Contains(workers, m.To) {
		w.now.State, w.now.Coordinator, w.now.Peers = Ready, m.From, without(workers, m.To)
		e.Persist, e.Timers = [][]byte{encode(w.now)}, wait(w.patience)
	}
	switch w.now.State {
	case Ready:
		e.Send = to([]machine.NodeID{m.From}, Yes, nil) // VOTE-COMMIT
	case Abort:
		e.Send = to([]machine.NodeID{m.From}, No, nil) // VOTE-ABORT
	}
	return e
}

// answer replies to an inquiry with this worker's state. A worker that has not voted aborts
// first, which makes a commit impossible and lets the other worker abort too.
func (w *Worker) answer(peer machine.NodeID, now time.Duration) machine.Effects {
	var e machine.Effects
	if w.now.State == Init {
		e = w.decide(Abort, now)
	}
	e.Send = to([]machine.NodeID{peer}, w.now.State, nil)
	return e
}

// commit applies the decision, from whichever node it came. Only the coordinator gets an ACK.
func (w *Worker) commit(from machine.NodeID, now time.Duration) machine.Effects {
	var e machine.Effects
	if w.now.State == Ready {
		e = w.decide(Commit, now)
	}
	if from == w.now.Coordinator {
		e.Send = to([]machine.NodeID{from}, Ack, nil)
	}
	return e
}

// decide logs the decision and releases the locks.
func (w *Worker) decide(state string, now time.Duration) machine.Effects {
	outcome := Decided{State: state}
	if w.now.Blocked {
		outcome.Blocked = now - w.now.Since
	}
	w.now = WorkerState{State: state, Coordinator: w.now.Coordinator}
	return machine.Effects{Persist: [][]byte{encode(w.now)}, Timers: stopped(), Notify: []any{outcome}}
}

// State implements machine.Machine. It returns a WorkerState.
func (w *Worker) State() any { return w.now }

// Clone implements machine.Machine.
func (w *Worker) Clone() machine.Machine {
	clone := *w
	return &clone
}
