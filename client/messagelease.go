package client

import (
	"context"
	"errors"
	"fmt"
	"time"

	"weensydb/internal/clients/lowlevel"
	"weensydb/internal/wire"
)

// Extend makes the lease last for at least d from now, which must be positive. It never shortens the
// lease. It returns ErrLost if the lease has ended. After any other error, Deadline is still valid.
func (m *Message) Extend(ctx context.Context, d time.Duration) error {
	if d <= 0 {
		return opError("Extend", m.box.name, fmt.Errorf("the lease must be positive, not %v", d))
	}
	a, err := ask(onlyIn(ctx, m.database), m.box.db, m.leaseRequest(milliseconds(d, 0)))
	return opError("Extend", m.box.name, m.noteExtension(a, err))
}

// KeepAlive extends the lease by [Mailbox.Lease], and repeats that in the background until ctx is done,
// or Ack, Release, ReleaseAfter, Yield or another KeepAlive is called. An error is that of the first extension.
//
// The returned context is done when the holder must stop: when the renewals end, when the server reports
// the loss, or, if renewals fail, a quarter of the lease but at most 7 seconds before Deadline. In the last
// two cases, and when the database is closed, its cause is ErrLost.
func (m *Message) KeepAlive(ctx context.Context) (context.Context, error) {
	r := m.leaseRequest(m.ttl)
	a, err := ask(onlyIn(ctx, m.database), m.box.db, r)
	if err := m.noteExtension(a, err); err != nil {
		return nil, opError("KeepAlive", m.box.name, err)
	}
	g := holdLease(m.box.db, r, a)
	go g.keep(r, m.noteExtension)
	held, cancel := context.WithCancelCause(ctx)
	m.replaceRenewal(cancel)
	context.AfterFunc(g.held, func() { cancel(ErrLost) })
	context.AfterFunc(held, func() {
		g.over.Stop()
		g.end()
	})
	if g.left() <= 0 { // the reply came too late to start any work
		cancel(ErrLost)
	}
	return held, nil
}

// Release gives the message back, even if ctx is done, so that it is delivered again at once. That counts
// as an expiry for its place in the queue. Work on the message must have stopped before the call.
// Release returns ErrLost if the lease has already ended. After any other error, the message returns when
// its lease expires, at the latest.
func (m *Message) Release(ctx context.Context) error {
	return m.release(ctx, "Release", 0, false)
}

// ReleaseAfter is like Release, but the message joins the back of the queue only after delay, as with
// [Mailbox.SendAfter]. It keeps its count of deliveries. Without a positive delay, ReleaseAfter is Release. If an
// error matches both ErrLost and ErrUnknownOutcome, the message is back in its mailbox, but perhaps without the delay.
func (m *Message) ReleaseAfter(ctx context.Context, delay time.Duration) error {
	return m.release(ctx, "ReleaseAfter", delay, false)
}

// Yield is like ReleaseAfter, but does not use up an attempt. Call it if the job has not failed, for example when
// the worker is asked to stop.
func (m *Message) Yield(ctx context.Context, delay time.Duration) error {
	return m.release(ctx, "Yield", delay, true)
}

func (m *Message) release(ctx context.Context, op string, delay time.Duration, yields bool) error {
	defer m.replaceRenewal(nil) // not earlier, because ctx may be that of KeepAlive
	held := m.withinLease() && !m.tried.Load()
	ends := m.noteRelease()
	longer, cancel := prolong(onlyIn(ctx, m.database), farewell)
	defer cancel()
	err := m.giveBack(longer, delay, yields)
	// An expiry gives the message back as well, but without the delay, and it uses up the attempt.
	mayDiffer := (delay > 0 || yields) && !time.Now().Before(ends)
	if held && !mayDiffer && errors.Is(err, ErrLost) && errors.Is(err, ErrUnknownOutcome) {
		return nil // the reply to an earlier attempt was lost
	}
	return opError(op, m.box.name, err)
}

// giveBack makes the request that ends the lease.
func (m *Message) giveBack(ctx context.Context, delay time.Duration, yields bool) error {
	r := m.leaseRequest(0)
	if delay > 0 {
		r.Op, r.TTL = wire.Release, milliseconds(delay, 0)
	}
	if yields {
		r.Op = wire.Yield
	}
	_, err := m.box.db.Coordinate(ctx, ctx, r)
	return err
}

func (m *Message) leaseRequest(ttl int64) *wire.Coordination {
	return &wire.Coordination{Op: wire.Lease, Names: m.box.name, Number: m.number, Token: m.token, TTL: ttl}
}

// withinLease reports whether the lease can neither have expired nor have been released.
func (m *Message) withinLease() bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	return !m.released && time.Now().Before(m.ends)
}

// noteExtension records the result of an extension, and returns its error.
func (m *Message) noteExtension(a lowlevel.Answer, err error) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.released || errors.Is(err, ErrLost) {
		m.expireLocked()
		return ErrLost
	}
	if err == nil && a.Ends.After(m.ends) {
		m.ends, m.deadline = a.Ends, a.Ends
	}
	return err
}

// noteRelease returns the earliest time at which the lease can expire.
func (m *Message) noteRelease() time.Time {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.released = true
	m.expireLocked()
	return m.ends
}

func (m *Message) expireLocked() {
	if now := time.Now(); now.Before(m.deadline) {
		m.deadline = now
	}
}

// replaceRenewal ends the current KeepAlive. next may be nil.
func (m *Message) replaceRenewal(next context.CancelCauseFunc) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.renewal != nil {
		m.renewal(nil)
	}
	m.renewal = next
}
