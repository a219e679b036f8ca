package rpc

import (
	"context"
	"errors"
	"time"

	"weensydb/api"
	"weensydb/internal/backend"
	"weensydb/internal/backend/admission"
	"weensydb/internal/base/chans"
	"weensydb/internal/storage/lock"
	"weensydb/internal/storage/store"
)

// An execution is one request or query of a call. It is the backend.Waiter of the RPC API.
type execution struct {
	backend.Call
	call        *call
	isQuery     bool
	entered     bool      // it is a write that has waited for room, and is executed even if its client has left
	interrupted error     // why a wait was ended early
	executed    time.Time // when it began to wait for its barrier
}

// execute runs req until it has a result, and waits until that is stable. The caller interprets
// res.Status.
func (c *call) execute(req store.Request) (*store.Result, error) {
	if err := c.check(&req); err != nil {
		return nil, err
	}
	e := &execution{call: c, Call: backend.Call{Request: req, Gate: c.host.Gate, Refusable: true}}
	res, used, missing := &e.Result, c.used, 0
	res.Room = func(n int) []byte {
		if c.used = used; !c.take(replyCopies * n) { // an earlier attempt may have taken some
			missing = n
			return nil
		}
		return make([]byte, 0, n)
	}
	e.Ticket.Grant, e.Ticket.Impatient = c.grant, c.impatient
	for {
		unknown, err := e.Run(c.host.Backend, e)
		switch {
		case unknown && backend.HasEffects(&req):
			return nil, errUnknown(err)
		case err != nil:
			return nil, err
		case res.Status != store.NoRoom:
			c.observed.Executed = e.executed
			if c.used == used { // the values came later, in the backend's memory
				return res, c.chargeLate(&req, res)
			}
			return res, nil
		}
		if err := c.reserve(replyCopies * missing); err != nil {
			return nil, err
		}
		c.used = used // the next attempt takes it
	}
}

// chargeLate accounts for the values of a result that has come without a call of Room. A message
// that shares the bytes of its mailbox waits for memory, and is not lost if that fails.
func (c *call) chargeLate(req *store.Request, res *store.Result) error {
	size := replyCopies * backend.ValueBytes(req, res)
	_, routed := c.host.Backend.(backend.Router)
	if !routed && req.Lock != nil && keepsMessage(req.Lock.Op) {
		return c.reserve(size)
	}
	c.force(size)
	return nil
}

// keepsMessage reports whether op returns a message that stays in its mailbox.
func keepsMessage(op lock.Op) bool { return leasesMessage(op) || op == lock.Peek }

func leasesMessage(op lock.Op) bool { return op == lock.Take || op == lock.Claim || op == lock.Reserve }

// ask answers q. The caller must await q.Barrier before it replies.
func (c *call) ask(q *backend.Query) error {
	err := c.askWithMemory(q)
	if errors.Is(err, backend.ErrOtherOrder) {
		return errOtherOrder()
	}
	if errors.Is(err, backend.ErrMoved) {
		return failure(api.Reason_REASON_COMPACTED, "%v: start it again", err)
	}
	if err != nil && api.FailureOf(err) == nil {
		return failure(api.Reason_REASON_UNAVAILABLE, "%v", err)
	}
	return err
}

// askWithMemory gets the memory for a listing first. The call keeps it, and may use it for its reply.
func (c *call) askWithMemory(q *backend.Query) error {
	for {
		if q.Row().Lists {
			c.pacer.Step()
			used := c.used
			rest := int(c.memory.Budget.Limit() - used)
			if err := c.reserve(min(q.Allow(), rest)); err != nil {
				return err
			}
			c.used = used
		}
		err := backend.Ask(c.host.Backend, q, &execution{call: c, isQuery: true})
		if !errors.Is(err, backend.ErrAllowance) {
			return err
		}
	}
}

// await waits until a barrier is stable. Its error is for a call that has changed nothing.
func (c *call) await(barrier uint64) error {
	return backend.Await(c.host.Backend, barrier, &execution{call: c})
}

func (e *execution) Err() error {
	if ctx := e.call.ctx; e.interrupted == nil && !e.entered && ctx.Err() != nil {
		e.interrupted = errInterrupted(context.Cause(ctx))
	}
	return e.interrupted
}

// abandonTimeout limits the wait for the result of a request that could not be abandoned, because
// it waits for the disk.
const abandonTimeout = time.Second

func (e *execution) Wait(what backend.Wait, done <-chan struct{}) error {
	c := e.call
	switch what {
	case backend.ForResult:
		c.pacer = backend.Pacer{} // others run during this wait, so a listing needs no further pause
		waits := e.Request.Lock != nil && e.Request.Lock.Waits
		if waits {
			c.park()
		}
		began := time.Now()
		cause := c.wait(done, e.Ticket.Cancel != nil)
		e.entered = e.Ticket.Journey.Place != nil
		if cause != nil && e.entered && c.ctx.Err() != nil {
			e.NoteDeparture()
			cause = c.interruption(context.WithoutCancel(c.ctx), done)
		}
		if cause != nil {
			e.interrupted = errInterrupted(cause)
		}
		if waits {
			c.observed.Arrived = time.Now() // the wait is not latency
			c.observed.ForwardWait = 0
		} else if e.forwarded() {
			c.observed.ForwardWait += time.Since(began)
		}
		return e.interrupted
	case backend.ForAbandoned:
		if backend.Writes(&e.Request) && c.interruption(context.WithoutCancel(c.ctx), done) == nil {
			return nil // a Router drops a write whose result is discarded
		}
		select {
		case <-done:
			return nil
		case <-time.After(abandonTimeout):
			return e.interrupted
		}
	}
	e.executed = time.Now()
	select {
	case <-done:
		return nil
	case <-c.ctx.Done():
		return errInterrupted(context.Cause(c.ctx))
	case <-c.host.CutOff:
	case <-c.host.Deposed:
	}
	if chans.IsClosed(done) { // a planned transfer completes all rounds first
		return nil
	}
	return statusError(&e.Request, &store.Outcome{Status: store.LogFailed})
}

// forwarded reports whether e is a request that waits for another node.
func (e *execution) forwarded() bool {
	if e.isQuery {
		return false
	}
	switch b := e.call.host.Backend.(type) {
	case *backend.Term:
		return b.Forwards(&e.Result)
	case backend.Router:
		return true
	}
	return false
}

// wait is interruption for a request. If that can be abandoned, its memory may be reclaimed meanwhile.
func (c *call) wait(done <-chan struct{}, abandonable bool) (cause error) {
	if !c.streaming {
		c.setWriteDeadline(false)
		defer c.setWriteDeadline(true)
	}
	if !abandonable || c.memory.Held() == 0 {
		return c.interruption(c.ctx, done)
	}
	ctx, reclaim := context.WithCancelCause(c.ctx)
	defer reclaim(nil)
	c.memory.Transfer(admission.StallWait, func() { reclaim(errNoBuffers()) }, func() int {
		cause = c.interruption(ctx, done)
		return 0
	})
	c.memory.Resume()
	return cause
}
