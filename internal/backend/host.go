package backend

import (
	"context"
	"fmt"

	"weensydb/internal/backend/admission"
	"weensydb/internal/backend/counters"
	"weensydb/internal/base/errs"
	"weensydb/internal/storage/store"
)

// A Host is a Backend as goroutines use it: between Enter and Leave, so that its owner can wait
// for them before it frees the database.
type Host struct {
	Backend
	*Callers
	Gate  *admission.Gate    // see Call
	Stats *counters.Requests // shared with the sessions; nil for the embedded API

	// Deposed is that of a Term, and is closed when its barriers will never become stable. It may be nil.
	Deposed <-chan struct{}
}

// Do runs c, and returns nil or an error of the Go API. When patience ends, Do abandons a wait for
// a lock, a message or a key, and returns the result. When ctx ends, it returns at once.
func (h *Host) Do(ctx, patience context.Context, c *Call) error {
	if err := ctx.Err(); err != nil {
		return err
	}
	c.Gate = h.Gate
	_, c.Refusable = ctx.Deadline()
	c.prepare()
	count := &h.counts[c.number%callerCounts]
	if !h.enter(count) {
		return errs.ErrClosed
	}
	answered := c.begin(h.Backend)
	if answered && c.succeeded() && h.Stable() >= c.Result.Position {
		h.leave(count)
		return nil
	}
	return h.wait(ctx, patience, c, count, answered)
}

// wait is the rest of Do for a call that has not succeeded at once.
func (h *Host) wait(ctx, patience context.Context, c *Call, count *callerCount, answered bool) error {
	c.waiter = contextWaiter{ctx, patience, h.Callers}
	unknown, err := c.finish(h.Backend, &c.waiter, answered)
	h.leave(count) // on a full disk, only closing the log ends the wait for a barrier
	if err == nil {
		unknown, err = c.await(h.Backend, &c.waiter)
	}
	c.waiter = contextWaiter{}
	switch {
	case unknown:
		return fmt.Errorf("%w: %w", errs.ErrUnknownOutcome, err)
	case err == nil && c.succeeded():
		return nil
	case err == nil:
		return StatusOf(&c.Request, c.Result.Status).Err
	case err == ctx.Err() && c.Ticket.Done() && (c.Result.Status == store.Held || c.Result.Status == store.TimedOut):
		return fmt.Errorf("%w: %w", errs.ErrHeld, err)
	default:
		return err
	}
}

// Read answers q and waits until the answer is stable. Its errors are those of the Go API.
func (h Host) Read(ctx context.Context, q *Query) error {
	w := &contextWaiter{ctx, ctx, h.Callers}
	if w.Err() != nil || !h.Enter() {
		return w.Err()
	}
	err := Ask(h.Backend, q, w)
	if h.Leave(); err != nil {
		return err
	}
	return h.Await(ctx, q.Barrier)
}

// Await blocks until barrier is stable. Any error is an unknown outcome.
func (h Host) Await(ctx context.Context, barrier uint64) error {
	if err := Await(h.Backend, barrier, &contextWaiter{ctx, ctx, h.Callers}); err != nil {
		return fmt.Errorf("%w: %w", errs.ErrUnknownOutcome, err)
	}
	return nil
}

// contextWaiter is the Waiter of Do and Read.
type contextWaiter struct {
	ctx, patience context.Context
	callers       *Callers
}

func (w *contextWaiter) Err() error {
	if err := w.ctx.Err(); err != nil || !w.callers.Stopped() {
		return err
	}
	return errs.ErrClosed
}

func (w *contextWaiter) Wait(what Wait, done <-chan struct{}) (err error) {
	var impatient, stopping <-chan struct{}
	if what == ForResult {
		impatient, stopping = w.patience.Done(), w.callers.Life.Done()
	}
	select {
	case <-done:
		return nil
	case <-w.ctx.Done():
		err = w.ctx.Err()
	case <-w.callers.CutOff:
		err = errs.ErrFailed
	case <-impatient:
		err = w.patience.Err()
	case <-stopping:
		err = errs.ErrClosed
	}
	select {
	case <-done: // a known outcome is better than an unknown one
		return nil
	default:
		return err
	}
}
