package transaction

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"weensydb/internal/protocols/commit"
	"weensydb/machine"
)

// A run is a transaction that is under way: a Coordinator, and what carries out its
// effects. The coordinator's workers are named like their resources.
type run struct {
	manager  *Manager
	id       string
	core     *commit.Coordinator
	branches map[machine.NodeID]*branch
	room     room // in the log, for the decision

	ctx       context.Context // of Prepare: ends with that of Commit, or with the decision
	cancel    context.CancelFunc
	preparing sync.WaitGroup // calls of Prepare
	serving   sync.WaitGroup // branches
	answers   chan answer
	timer     *time.Timer
	due       string // the name of the timer, for the core

	why       error         // the first reason to abort
	err       error         // of Commit; there when decided is closed
	torn      error         // a resource has not done what was decided; there when ended is closed
	decided   chan struct{} // closed when the outcome is known, or known to be unknown
	over      bool          // the core is not needed any more
	forgotten bool          // by the core: all resources have confirmed, or it is aborted
	ended     chan struct{} // closed when the loop has ended
}

// An answer is what a branch says to the core.
type answer struct {
	message machine.Msg
	reason  error // of a No; of an Ack if the resource has not committed, and never will
}

func (m *Manager) newRun(ctx context.Context, id string, room room) *run {
	r := &run{
		manager: m, id: id, room: room, core: commit.NewCoordinator(m.config.Timeout), branches: map[machine.NodeID]*branch{},
		answers: make(chan answer), timer: time.NewTimer(m.config.Timeout), decided: make(chan struct{}), ended: make(chan struct{}),
	}
	r.ctx, r.cancel = context.WithCancel(ctx)
	return r
}

// loop is the driver of the core, until nobody needs it any more or the Manager closes.
func (r *run) loop(events []machine.Event) {
	defer r.finish()
	for _, e := range events {
		r.step(e)
	}
	cancelled := r.ctx.Done()
	cancel := func() {
		cancelled = nil
		r.blame(context.Cause(r.ctx))
		r.step(machine.Event{Cmd: commit.Cancel{}})
	}
	for !r.over {
		select {
		case a := <-r.answers:
			if cancelled != nil && r.ctx.Err() != nil {
				cancel() // that was before this answer
			}
			if a.message.Kind == commit.Ack {
				r.torn = cmp.Or(r.torn, a.reason)
			} else {
				r.blame(a.reason)
			}
			r.step(machine.Event{Msg: &a.message})
		case <-r.timer.C:
			r.blame(fmt.Errorf("not prepared within %v", r.manager.config.Timeout))
			r.step(machine.Event{Timer: r.due})
		case <-cancelled:
			cancel()
		case <-r.manager.life.Done():
			r.blame(ErrClosed)
			r.step(machine.Event{Cmd: commit.Cancel{}})
			return // what is committed stays in the log
		}
	}
}

// blame notes why the transaction is going to abort, if it does.
func (r *run) blame(reason error) {
	if r.why == nil {
		r.why = reason
	}
}

// step gives the core an event, and carries out its effects in their order.
func (r *run) step(e machine.Event) {
	e.Now = time.Since(r.manager.opened)
	effects := r.core.Step(e)
	for _, record := range effects.Persist {
		switch err := r.manager.decisions.decide(r.id, record, r.room); {
		case errors.Is(err, errNotCommitted):
			r.overrule(err)
			return
		case err != nil:
			r.over = true // with a journal it stays live: nobody may abort it
			r.decide(fmt.Errorf("%w: %w", ErrUnknownOutcome, err))
			return
		}
	}
	for _, m := range effects.Send {
		r.branches[m.To].send(m)
	}
	for _, t := range effects.Timers {
		r.due = t.Name
		r.timer.Stop()
		if t.After >= 0 {
			r.timer.Reset(t.After)
		}
	}
	for _, notice := range effects.Notify {
		r.notice(notice)
	}
}

// overrule aborts a transaction that the core wanted to commit. Nobody has been told of that.
func (r *run) overrule(reason error) {
	for _, b := range r.branches {
		b.send(machine.Msg{Kind: commit.Abort})
	}
	r.over, r.forgotten = true, true
	r.decide(fmt.Errorf("%w: %w", ErrAborted, reason))
}

func (r *run) notice(notice any) {
	switch n := notice.(type) {
	case commit.Decided:
		if n.State == commit.Abort {
			r.manager.decisions.release(r.room)
			r.decide(fmt.Errorf("%w: %w", ErrAborted, r.why))
			return
		}
		r.decide(nil)
	case commit.Finished:
		r.over, r.forgotten = true, true
	}
}

// decide tells Commit the outcome, and Prepare that nobody waits for it any more.
func (r *run) decide(err error) {
	r.err = err
	close(r.decided)
	r.cancel()
}

// finish ends the run when the branches have done what they were sent.
func (r *run) finish() {
	r.timer.Stop()
	close(r.ended)
	for _, b := range r.branches {
		close(b.inbox)
	}
	r.serving.Wait()
	if r.forgotten {
		r.manager.forget(r)
	} else if r.manager.config.Store != nil {
		r.manager.handOver(r)
	}
}
