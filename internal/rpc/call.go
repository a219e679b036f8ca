package rpc

import (
	"context"
	"net/http"
	"time"

	"weensydb/api"
	"weensydb/internal/admission"
	"weensydb/internal/auth"
	"weensydb/internal/direct"
	"weensydb/store"
	"weensydb/wire"
)

// A call is the state of one RPC. Only its handler's goroutine changes it.
type call struct {
	Caller
	options *Options
	host    direct.Host
	limits  *direct.Limits
	grant   *auth.Grant // as it was when the request was complete

	ctx       context.Context
	response  http.ResponseWriter
	upload    upload
	streaming bool

	used     int64 // bytes of memory; see memory.go
	memory   admission.Account
	observed direct.Observation
}

// authorize applies the access rule of op to names. The first op of a call names it in the statistics.
func (c *call) authorize(op wire.Op, names ...[]byte) error {
	if o := &c.observed; o.Op == wire.Nothing {
		if o.Op = op; len(names) > 0 {
			o.Key = names[0]
		}
	}
	if !c.host.Permits(c.grant, op, names...) {
		return errDenied()
	}
	return nil
}

// permits returns the check of names that only the Table knows, or nil if all are permitted.
func (c *call) permits() func(name []byte) bool {
	if c.User == nil || !c.grant.Restricted() {
		return nil
	}
	return c.grant.Permits
}

// needLog fails in a cache.
func (c *call) needLog(what string) error {
	if c.limits.Cache {
		return failure(api.Reason_REASON_NO_LOG, "the server runs with --cache, which has no %s", what)
	}
	return nil
}

// entered runs a step of a streaming call that uses the database.
func (c *call) entered(f func() error) error {
	if !c.host.Enter() {
		return errStopping()
	}
	defer c.host.Leave()
	return f()
}

// unobserve keeps an authorized listing out of the statistics. A scan is slow by design, and the
// console repeats listings, so they would fill the slow log.
func (c *call) unobserve() { c.observed.Op = wire.Nothing }

func (c *call) observe() {
	o := &c.observed
	if o.Op == wire.Nothing {
		return
	}
	if o.Executed.IsZero() {
		o.Executed = time.Now()
	}
	if o.Remote = c.Remote; c.User != nil {
		o.User = c.User.Name
	}
	c.host.Observe(o)
}

// execute runs req until it has a result, and waits until that is stable. The caller interprets
// res.Status.
func (c *call) execute(req *store.Request) (*store.Result, error) {
	missing := 0
	res := &store.Result{Room: func(n int) []byte {
		if !c.take(replyCopies * n) {
			missing = n
			return nil
		}
		return make([]byte, 0, n)
	}}
	var interrupted error
	for again := true; again; {
		// A request that was woken for a held key must run, to pass the key on to the next waiter.
		if interrupted == nil && c.ctx.Err() != nil {
			interrupted = errInterrupted(context.Cause(c.ctx))
		}
		if interrupted != nil && res.Status != store.Held {
			return nil, interrupted
		}
		used := c.used
		if pending := c.host.Submit(req, res); pending != nil {
			var answered bool
			if interrupted, answered = c.wait(pending); !answered {
				return nil, errUnknown(interrupted)
			}
			if req.Lock.Complete(res); req.Lock != nil && req.Lock.Waits {
				c.observed.Arrived = time.Now() // the wait is not latency
				c.force(replyCopies * len(req.Lock.Answer.Body))
			}
		}
		if again = res.Status.Again() || res.Status == store.NoRoom; again {
			c.used = used
		}
		if res.Status == store.NoRoom {
			if err := c.reserve(replyCopies * missing); err != nil {
				return nil, err
			}
			c.used = used // the next attempt takes it
		}
	}
	if interrupted != nil && waitedInVain(req, res) {
		return nil, interrupted
	}
	c.observed.Executed = time.Now()
	if err := c.await(res.Position); err != nil {
		if req.Op == store.Get || req.Op == store.Peek {
			return nil, err
		}
		return nil, errUnknown(err)
	}
	return res, nil
}

// abandonTimeout limits the wait for the result of a request that could not be abandoned, because
// it waits for the disk.
const abandonTimeout = time.Second

// wait blocks until p has its result, and returns the reason if it has ended the wait early.
func (c *call) wait(p *direct.Pending) (interrupted error, answered bool) {
	if !c.streaming {
		c.setWriteDeadline(false)
		defer c.setWriteDeadline(true)
	}
	var cause error
	if p.Abandonable && c.memory.Held() > 0 {
		ctx, reclaim := context.WithCancelCause(c.ctx)
		defer reclaim(nil)
		c.memory.Transfer(admission.StallWait, func() { reclaim(errNoBuffers()) }, func() int {
			cause = c.interruption(ctx, p.Done)
			return 0
		})
		c.memory.Resume()
	} else {
		cause = c.interruption(c.ctx, p.Done)
	}
	if cause == nil {
		return nil, true
	}
	p.Abandon()
	select {
	case <-p.Done:
		answered = true
	case <-time.After(abandonTimeout):
	}
	return errInterrupted(cause), answered
}

// interruption blocks until done is closed, and returns nil; or until the call must end, and
// returns why.
func (c *call) interruption(ctx context.Context, done <-chan struct{}) error {
	for {
		reloaded := c.options.Guard.Reloaded()
		if !c.User.Grant().Covers(c.grant) {
			return errDenied()
		}
		select {
		case <-done:
			return nil
		case <-ctx.Done():
			return context.Cause(ctx)
		case <-c.host.Stopping():
			return errStopping()
		case <-reloaded:
		}
	}
}

// await waits until a barrier is stable. Its error is for a call that has changed nothing.
func (c *call) await(barrier uint64) error {
	stable := c.host.WhenStable(barrier)
	if stable == nil {
		return nil
	}
	select {
	case <-stable:
		return nil
	case <-c.ctx.Done():
		return errInterrupted(context.Cause(c.ctx))
	case <-c.host.CutOff():
		return failure(api.Reason_REASON_UNAVAILABLE, "the storage has failed, or this node no longer leads")
	}
}

// setWriteDeadline limits how long the client may take to read, from now on, or lifts the limit.
func (c *call) setWriteDeadline(limited bool) {
	var deadline time.Time
	if limited {
		deadline = time.Now().Add(c.limits.WriteTimeout)
	}
	http.NewResponseController(c.response).SetWriteDeadline(deadline)
}
