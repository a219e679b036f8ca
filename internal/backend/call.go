package backend

import (
	"sync/atomic"

	"weensydb/internal/backend/admission"
	"weensydb/internal/backend/admission/order"
	"weensydb/internal/storage/store"
)

// A Wait is what a blocked goroutine waits for.
type Wait uint8

const (
	ForResult    Wait = iota // the result of a request
	ForAbandoned             // the same, after Abandon
	ForBarrier               // a barrier or the answer to a query, which depend on no other client
)

// A Waiter is a front end's policy for blocking.
type Waiter interface {
	// Err returns why no further attempt may begin, or nil.
	Err() error

	// Wait returns nil when it has received from done, or else why it gives up.
	Wait(w Wait, done <-chan struct{}) error
}

// A Call is a request whose goroutine blocks for the result. The zero value is ready for use.
type Call struct {
	Request store.Request
	Result  store.Result
	Ticket  Ticket

	Gate      *admission.Gate // orders a write among the others of the node; may be nil
	Refusable bool            // the caller prefers an error to a late result

	// Deferred, if set, is raised to the barrier of a result that is not stable yet. The caller must Await it.
	Deferred *uint64

	done    chan struct{} // holds one token: Ticket was completed
	stable  *barrierWait  // or nil
	number  uint32        // selects a callerCount; a pooled Call tends to stay on one CPU
	pending bool          // the backend has yet to complete Ticket
	left    bool          // see NoteDeparture
	waiter  contextWaiter // of Host.Do, which would otherwise allocate it
}

// Run executes c.Request, retries it while the backend asks for that, and waits until the result is
// stable. The caller interprets Result.Status, and retries store.NoRoom when it has found memory.
//
// An error is one from w. The request has then had no effect, unless the outcome is unknown.
func (c *Call) Run(b Backend, w Waiter) (unknown bool, err error) {
	if unknown, err = c.execute(b, w); err != nil {
		return unknown, err
	}
	return c.await(b, w)
}

// callNumbers counts the Calls that have been used.
var callNumbers atomic.Uint32

// prepare completes a zero Call.
func (c *Call) prepare() {
	if c.done == nil {
		c.init()
	}
}

func (c *Call) init() {
	c.number = callNumbers.Add(1)
	c.done = make(chan struct{}, 1)
	c.Ticket.wake = func() { c.done <- struct{}{} }
}

// execute is the part of Run that uses the data.
func (c *Call) execute(b Backend, w Waiter) (unknown bool, err error) {
	if err := w.Err(); err != nil {
		return false, err
	}
	c.prepare()
	answered := c.begin(b)
	return c.finish(b, w, answered)
}

// begin makes the first attempt, unless an overload refuses the request. It reports whether c.Result has the answer.
func (c *Call) begin(b Backend) (answered bool) {
	if c.Refusable && c.refused(b) {
		Refuse(c.Gate, &c.Request, &c.Result)
		return true
	}
	return c.attempt(b)
}

// finish follows begin. It waits for the answer, and repeats the request while the backend asks for that.
func (c *Call) finish(b Backend, w Waiter, answered bool) (unknown bool, err error) {
	for {
		if !answered {
			if unknown, err = c.collect(b, w); err != nil {
				return unknown, err
			}
		}
		if !Again(c.Result.Status) {
			return false, nil
		}
		if err := w.Err(); err != nil {
			b.Abandon(&c.Ticket) // it may have been given the turn for a key
			c.Ticket.Hold(nil)
			c.Ticket.Journey.Detach().Leave()
			return false, err
		}
		answered = c.attempt(b)
	}
}

// collect waits for the answer to an attempt.
func (c *Call) collect(b Backend, w Waiter) (unknown bool, err error) {
	req, res, t := &c.Request, &c.Result, &c.Ticket
	interrupted := w.Wait(ForResult, c.done) != nil
	if interrupted {
		if err = w.Err(); err != nil {
			c.NoteDeparture()
		}
		b.Abandon(t)
		if err == nil || !t.NotExecuted || t.Cancel != nil {
			err = w.Wait(ForAbandoned, c.done)
		}
		if c.pending = err != nil; c.pending {
			t.Discard()
			return !t.NotExecuted, err
		}
	}
	if t.Collect(req, res); interrupted && WaitedInVain(req, res) {
		return false, w.Err()
	}
	return false, nil
}

// refused reports whether the request must not enter, because of an overload.
func (c *Call) refused(b Backend) bool {
	req := &c.Request
	if c.Gate == nil || !Overloaded(b, c.Gate, req) {
		return false
	}
	return !Writes(req) || req.Op.Properties().Stores || RequestBytes(req) >= MinRefused
}

// attempt is Backend.Execute in the order of the node's writes.
func (c *Call) attempt(b Backend) (done bool) {
	req, res, t := &c.Request, &c.Result, &c.Ticket
	t.Reset()
	if c.Gate == nil || !Writes(req) {
		return b.Execute(req, res, t)
	}
	if _, routed := b.(Router); routed {
		c.place()
	} else if Preceded(&c.Gate.Order, req) && !c.place().Await(t.Complete) {
		res.Status, t.NotExecuted = store.LogBusy, true
		return false
	}
	done = b.Execute(req, res, t)
	if !done && WaitsForRoom(t) {
		c.place()
	} else {
		t.Journey.Detach().Leave()
	}
	return done
}

// place returns the Place of the request, which it takes if necessary.
func (c *Call) place() *order.Place {
	j := &c.Ticket.Journey
	if j.Place == nil {
		j.Place = c.Gate.Order.Enter(AppendKeys(nil, &c.Request), "")
	}
	return j.Place
}

// NoteDeparture is called when the caller gives up waiting.
func (c *Call) NoteDeparture() {
	if writes := Writes(&c.Request); c.Gate != nil && !c.left && (writes || c.Request.Op == store.Get) {
		c.left = true
		c.Gate.Departures(writes).Add(1)
	}
}

func (c *Call) await(b Backend, w Waiter) (unknown bool, err error) {
	if c.Deferred != nil {
		*c.Deferred = max(*c.Deferred, c.Result.Position)
		return false, nil
	}
	if c.Result.Status == store.NoRoom || b.Stable() >= c.Result.Position {
		return false, nil
	}
	if c.stable == nil {
		c.stable = newBarrierWait()
	}
	if err = c.stable.await(b, c.Result.Position, w); err != nil {
		c.stable = nil
		c.NoteDeparture()
	}
	return err != nil, err
}

// succeeded reports whether Result.Status alone shows a success. A request for a lock has a second status.
func (c *Call) succeeded() bool { return c.Result.Status == store.OK && c.Request.Lock == nil }

// Pending reports whether Run has left c with the backend, so that c.Result must not be read.
func (c *Call) Pending() bool { return c.pending }

// Recycle drops the references to the caller's data, and reports whether c may be used for another
// request to the same backend. It may not if Run has left it with the backend.
func (c *Call) Recycle() bool {
	if c.pending {
		return false
	}
	if c.Request.Op == store.Get { // the rest of its Result is large, and refers only to the Table
		c.Result.Outcome, c.Result.Holder = store.Outcome{}, nil
	} else {
		c.Result = store.Result{}
	}
	c.Request, c.Deferred = store.Request{}, nil
	c.Ticket.Reset()
	c.left = false
	return true
}

// Ask blocks until q is answered, and returns q.Err or an error from w. It does not wait for the
// barrier, so that a caller with several queries can Await the last one.
func Ask(b Backend, q *Query, w Waiter) error {
	done := make(chan struct{})
	if t := NewTicket(func() { close(done) }); !b.Query(q, t) {
		if err := w.Wait(ForBarrier, done); err != nil {
			b.Abandon(t)
			return err
		}
	}
	return q.Err
}
