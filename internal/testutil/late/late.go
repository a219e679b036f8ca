// Package late is a backend.Backend for tests that behaves like one on another machine: it copies
// every request, and answers every call later, from another goroutine.
package late

import (
	"bytes"
	"context"
	"slices"
	"sync"

	"weensydb"
	"weensydb/internal/backend"
	"weensydb/internal/backend/config"
	"weensydb/internal/node/assembly"
	"weensydb/internal/storage/lock"
	"weensydb/internal/storage/quota"
	"weensydb/internal/storage/store"
)

// Open is weensydb.Open with this backend between the front ends and the engine.
func Open(c weensydb.Config) (*weensydb.DB, error) {
	db, err := assembly.Open(config.Settings(c), Route)
	return (*weensydb.DB)(db), err
}

// Route is the assembly.Route that puts the backend in front of engine.
func Route(engine backend.Backend) (_ backend.Backend, stop func()) {
	life, end := context.WithCancel(context.Background())
	b := &lateBackend{Backend: engine, life: life}
	return b, func() {
		end()
		b.running.Wait()
	}
}

type lateBackend struct {
	backend.Backend
	life    context.Context
	running sync.WaitGroup
}

// Quotas implements backend.QuotaReporter.
func (b *lateBackend) Quotas() []quota.Usage { return b.Backend.(backend.QuotaReporter).Quotas() }

// Execute runs a copy of req.
func (b *lateBackend) Execute(req *store.Request, _ *store.Result, t *backend.Ticket) bool {
	c := &backend.Call{Request: clone(req), Deferred: new(uint64)} // the front end waits for the barrier
	c.Ticket.Impatient, c.Ticket.Grant = t.Impatient, t.Grant
	wanted, abandon := context.WithCancel(b.life)
	if t.Cancel = abandon; req.Lock != nil {
		req.Lock.Waits = req.Lock.Wait > 0
	}
	b.running.Go(func() {
		defer abandon()
		if _, err := c.Run(b.Backend, waiter{wanted, b.life}); err != nil {
			return // the front ends have stopped
		}
		var answer lock.Decision
		if l := c.Request.Lock; l != nil { // the Table may keep l for a while, and must not keep a message
			answer, l.Answer = l.Answer, answer
		}
		t.Deliver(func(req *store.Request, res *store.Result) {
			res.Outcome, res.Now, res.Position, res.Moved = c.Result.Outcome, c.Result.Now, c.Result.Position, c.Result.Moved
			if tx, done := req.Tx, c.Request.Tx; tx != nil {
				copy(tx.Outcomes, done.Outcomes)
				tx.Failed, tx.Number, tx.Repeated = done.Failed, done.Number, done.Repeated
			}
			if l, done := req.Lock, c.Request.Lock; l != nil {
				l.Answer, l.Purge = answer, done.Purge
			}
		})
	})
	return false
}

// clone returns a request that shares no memory with req.
func clone(req *store.Request) store.Request {
	r := *req
	r.Key, r.Key2, r.Value, r.Old = bytes.Clone(r.Key), bytes.Clone(r.Key2), bytes.Clone(r.Value), bytes.Clone(r.Old)
	if r.Permits != nil || r.Lock != nil && r.Lock.Permits != nil {
		panic("late: a request holds a function, which could not be sent")
	}
	if r.Lock != nil {
		r.Lock = &store.Coordination{Request: r.Lock.Request, Receipt: r.Lock.Receipt, Purge: r.Lock.Purge}
		r.Lock.Names, r.Lock.Body = slices.Clone(r.Lock.Names), bytes.Clone(r.Lock.Body)
		if r.Lock.Purge != nil {
			r.Lock.Purge = new(*r.Lock.Purge)
		}
	}
	if r.Tx != nil {
		r.Tx = new(*r.Tx)
		r.Tx.Requests, r.Tx.Outcomes = make([]store.Request, len(req.Tx.Requests)), make([]store.Outcome, len(req.Tx.Requests))
		for i := range r.Tx.Requests {
			r.Tx.Requests[i] = clone(&req.Tx.Requests[i])
		}
	}
	return r
}

// A waiter gives up a wait when the request is no longer wanted.
type waiter struct{ wanted, life context.Context }

func (w waiter) Err() error { return w.life.Err() }

func (w waiter) Wait(what backend.Wait, done <-chan struct{}) error {
	ctx := w.wanted
	if what == backend.ForAbandoned {
		ctx = w.life
	}
	select {
	case <-done:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

// Abandon returns before the wait has ended.
func (b *lateBackend) Abandon(t *backend.Ticket) {
	if t.Cancel != nil {
		t.Cancel()
	}
}

// Query answers later.
func (b *lateBackend) Query(q *backend.Query, t *backend.Ticket) bool {
	b.running.Go(func() {
		if b.Backend.Query(q, t) {
			t.Complete()
		}
	})
	return false
}

// WhenStable never calls wake before it returns.
func (b *lateBackend) WhenStable(barrier uint64, wake func()) {
	b.Backend.WhenStable(barrier, func() { go wake() })
}
