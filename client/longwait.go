package client

import (
	"context"
	"errors"
	"sync"
	"time"

	"weensydb/internal/base/chans"
	"weensydb/internal/clients/handshake"
	"weensydb/internal/clients/lowlevel"
	"weensydb/internal/clients/textconn"
	"weensydb/internal/wire"
)

// The server sends nothing while a request waits, and a proxy can keep a connection open without forwarding.
// An unlimited wait is therefore repeated every handshake.RepeatWait, which makes a reply due.

// waitForMessage waits on n in limited turns.
func (t network) waitForMessage(ctx, patience context.Context, n waitConn, r *wire.Coordination) (lowlevel.Answer, error) {
	turn := *r
	turn.Wait = handshake.RepeatWait.Milliseconds()
	for first := true; ; first = false {
		began := time.Now()
		a, err := t.exchange(ctx, patience, n, &turn)
		expired := handshake.Expired(began, handshake.RepeatWait)
		switch {
		case errors.Is(err, textconn.ErrSilent):
			t.replaceShared(ctx)
			return a, err
		case errors.Is(err, ErrNoMemory) && !first: // the database has become full, so poll
			chans.Sleep(patience, maxPause)
		case !errors.Is(err, ErrBusy) || !expired:
			return a, err
		}
		if t.isInterrupted(ctx, patience, n) {
			return lowlevel.Answer{}, ErrBusy
		}
		go t.exerciseShared(ctx)
	}
}

// A lockAttempt is a request for a lock on one connection.
type lockAttempt struct {
	cancel context.CancelFunc // closes the connection
	done   chan struct{}      // closed when the rest is valid
	answer lowlevel.Answer
	err    error
}

func startAttempt(ctx context.Context, wait func(context.Context) (lowlevel.Answer, error)) *lockAttempt {
	ctx, cancel := context.WithCancel(ctx)
	a := &lockAttempt{cancel: cancel, done: make(chan struct{})}
	go func() {
		defer close(a.done)
		defer cancel()
		a.answer, a.err = wait(ctx)
	}()
	return a
}

func (a *lockAttempt) endsWithin(d time.Duration) bool { return chans.ClosedWithin(a.done, d) }

// waitForLock waits on n, and then on one new connection after another. Limited turns would lose the place in
// the queue. A request with the same ID inherits that place, or the grant, and the server replies to the former.
func (t network) waitForLock(ctx, patience context.Context, n waitConn, r wire.Coordination) (lowlevel.Answer, error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	current := startAttempt(ctx, func(ctx context.Context) (lowlevel.Answer, error) { return t.waitOnce(ctx, patience, n, &r) })
	repeat := func(ctx context.Context) (lowlevel.Answer, error) { return t.repeatLock(ctx, patience, &r) }
	connectFor := 3 * min(t.config.Timeout, time.Hour) // a dial, a handshake and a no-op
	unanswered := false                                // an earlier attempt may have been granted
	for !current.endsWithin(handshake.RepeatWait) {
		go t.exerciseShared(ctx)
		next := startAttempt(ctx, repeat)
		select {
		case <-current.done:
		case <-next.done:
			if _, refused := errors.AsType[refusedRepetition](next.err); refused {
				continue
			}
		case <-time.After(handshake.RepeatWait + connectFor):
		}
		switch {
		case !current.endsWithin(lastReplies):
			current.cancel()
			t.replaceShared(ctx)
			unanswered = true
		case current.err == nil:
			return current.answer, nil
		case errors.Is(current.err, ErrUnknownOutcome):
			unanswered = true
		}
		current = next
	}
	return current.answer, unknownIf(unanswered && !errors.Is(current.err, ErrBusy), current.err)
}

// A refusedRepetition leaves the former request waiting. For example, the server has no memory for a waiter, or
// a proxy accepts no further connection.
type refusedRepetition struct{ error }

func (e refusedRepetition) Unwrap() error { return e.error }

// repeatLock waits on a new connection. If that is impossible, the shared connections show whether the path is dead.
func (t network) repeatLock(ctx, patience context.Context, r *wire.Coordination) (a lowlevel.Answer, err error) {
	n, err := t.connect(ctx, waitRoom)
	if err == nil {
		a, err = t.waitOnce(ctx, patience, newWaitConn(n, r), r)
	}
	answered := err == nil || errors.Is(err, ErrBusy) || errors.Is(err, ErrLost)
	if answered || errors.Is(err, ErrUnknownOutcome) || !t.exerciseShared(ctx) {
		return a, err
	}
	return a, refusedRepetition{err}
}

// exerciseShared sends a no-op, so that a dead shared connection is noticed before the holder needs it.
func (cl *Client) exerciseShared(ctx context.Context) (answered bool) {
	c := cl.newCall(wire.MetaNoop, wire.ReplyMetaNoop)
	defer c.release()
	c.request = protocol.AppendNoop(c.request)
	return cl.do(ctx, c, nil) == nil
}

// replaceShared ends the shared connections after another has proved dead, since they have taken the same path.
func (cl *Client) replaceShared(ctx context.Context) {
	cl.generation.end()
	chans.Sleep(ctx, lastReplies)
}

// A generation is the shared connections that were opened since the last dead path. The zero value is ready for use.
type generation struct {
	mu     sync.Mutex // guards the rest
	life   context.Context
	cancel context.CancelFunc
}

// join returns a context that ends with the current generation.
func (g *generation) join() context.Context {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.life == nil || g.life.Err() != nil {
		g.life, g.cancel = context.WithCancel(context.Background())
	}
	return g.life
}

func (g *generation) end() {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.cancel != nil {
		g.cancel()
	}
}
