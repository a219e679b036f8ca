package peer

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"weensydb/internal/protocols/mutex"
)

// ErrLost says that the lock is not held any more: too few peers have answered in time, so that they
// may have given it to another.
var ErrLost = mutex.ErrLost

// A Mutex is a lock that one peer at a time holds, and one goroutine of it.
type Mutex struct {
	peer *Peer
	name string
}

// Mutex returns the lock of that name: 1 to 250 bytes.
func (p *Peer) Mutex(name string) *Mutex { return &Mutex{p, name} }

// Lock waits for the lock until ctx ends.
func (m *Mutex) Lock(ctx context.Context) (*Grant, error) {
	g, err := m.lock(ctx)
	if err != nil {
		return nil, fmt.Errorf("lock %q: %w", m.name, err)
	}
	return g, nil
}

func (m *Mutex) lock(ctx context.Context) (*Grant, error) {
	p := m.peer
	ctx, end := context.WithCancelCause(ctx)
	defer end(nil)
	defer context.AfterFunc(p.node.Life(), func() { end(context.Cause(p.node.Life())) })()
	if err := p.turns.take(ctx, m.name); err != nil {
		return nil, err
	}
	g := p.newGrant(m.name)
	err := p.node.Do(mutex.Acquire{Lock: m.name, Caller: g.caller})
	if err == nil {
		select {
		case <-g.granted:
		case <-g.Lost():
			err = context.Cause(g.held)
		case <-ctx.Done():
			err = context.Cause(ctx)
		}
	}
	if err != nil {
		g.Unlock(ctx) // it withdraws the request
		return nil, err
	}
	return g, nil
}

// A Grant is a lock that is held. Its peer keeps it until Unlock; but nothing can keep a
// lock for a process that is asleep, or cut off from the others. So there are two ways to do no
// harm without it: Lost tells that it may be over, and Fence lets others refuse what comes too
// late.
type Grant struct {
	peer   *Peer
	lock   string
	caller uint64
	ended  atomic.Bool // by Unlock

	held    context.Context // ends when the lock may be another's; its cause says why
	end     context.CancelCauseFunc
	granted chan struct{} // closed when fence is known
	fence   uint64

	deadline time.Time // set when it is lost; guarded by Peer.mu
}

// newGrant returns one that is wanted.
func (p *Peer) newGrant(lock string) *Grant {
	g := &Grant{peer: p, lock: lock, granted: make(chan struct{})}
	g.held, g.end = context.WithCancelCause(p.node.Life())
	p.mu.Lock()
	defer p.mu.Unlock()
	p.caller++
	g.caller = p.caller
	p.grants[g.caller] = g
	return g
}

// Fence is a number that is larger for every later grant of the lock. What the lock protects
// should remember the largest that it has seen, and refuse smaller ones.
func (g *Grant) Fence() uint64 { return g.fence }

// Deadline is the earliest time at which another peer can get the lock, unless it is released.
// Renewals move it until Lost is closed. Classic peers have no lease, and it is always a TTL ahead.
func (g *Grant) Deadline() time.Time {
	g.peer.mu.Lock()
	defer g.peer.mu.Unlock()
	return g.deadlineLocked()
}

func (g *Grant) deadlineLocked() time.Time {
	switch p := g.peer; {
	case !g.deadline.IsZero():
		return g.deadline
	case p.until.IsZero():
		return time.Now().Add(p.ttl)
	default:
		return p.until.Add(p.slack)
	}
}

// Lost is closed when the holder must stop, at least an eighth of the TTL before Deadline; and also
// by Unlock and by Peer.Close. A process that was stopped learns of it when it goes on.
func (g *Grant) Lost() <-chan struct{} { return g.held.Done() }

// Unlock gives the lock to the next who waits for it, even if ctx has ended. It returns ErrLost
// if it was lost before.
func (g *Grant) Unlock(context.Context) error {
	if g.ended.Swap(true) {
		return fmt.Errorf("unlock %q: %w", g.lock, ErrLost)
	}
	p := g.peer
	p.expire() // a timer is late in a process that was asleep
	lost := context.Cause(g.held)
	g.end(errUnlocked)
	err := errors.Join(lost, p.node.Do(mutex.Release{Lock: g.lock, Caller: g.caller}))
	p.mu.Lock()
	delete(p.grants, g.caller)
	p.mu.Unlock()
	p.turns.give(g.lock)
	if err != nil {
		return fmt.Errorf("unlock %q: %w", g.lock, err)
	}
	return nil
}

var errUnlocked = errors.New("the lock was released")
