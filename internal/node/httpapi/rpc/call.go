package rpc

import (
	"context"
	"net/http"
	"time"

	"weensydb/api"
	"weensydb/internal/backend"
	"weensydb/internal/backend/admission"
	"weensydb/internal/backend/auth"
	"weensydb/internal/backend/counters"
	"weensydb/internal/node/httpapi/h2"
	"weensydb/internal/wire"
)

// A call is the state of one RPC. Only its handler's goroutine changes it.
type call struct {
	Caller
	handler *Handler
	options *Options
	host    backend.Host
	limits  *backend.Rules
	grant   *auth.Grant // as it was when the request was complete

	path     string // of its procedure
	fromPage bool   // a browser has sent it

	impatient bool // it has noWaitHeader

	ctx       context.Context
	response  http.ResponseWriter
	upload    upload
	streaming bool

	used     int64 // bytes of memory; see memory.go
	memory   admission.Account
	noWait   bool // reserve fails instead of waiting
	observed counters.Observation
	pacer    backend.Pacer // of its listing
}

// authorize applies the access rule of op to names. The first op of a call names it in the statistics.
func (c *call) authorize(op wire.Op, names ...[]byte) error {
	if o := &c.observed; o.Op == wire.Nothing {
		if o.Op, o.Class = op, backend.Operations[op].Class; len(names) > 0 {
			o.Key = names[0]
		}
	}
	return c.checkRights(op, names...)
}

// checkRights is authorize for a call that stays out of the statistics.
func (c *call) checkRights(op wire.Op, names ...[]byte) error {
	if c.options.Guard.HasUsers() && !backend.Operations[op].Permits(c.grant, names...) {
		c.limits.Gate.Denied.Add(1)
		return errDenied()
	}
	return nil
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
	c.host.Stats.Observe(o)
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
		case <-c.host.Life.Done():
			return errStopping()
		case <-reloaded:
		}
	}
}

// park notes that the call may wait for a long time, so that it keeps no other call of its connection waiting.
func (c *call) park() {
	if stream, ok := c.response.(*h2.Stream); ok {
		stream.Park()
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
