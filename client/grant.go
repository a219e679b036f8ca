package client

import (
	"context"
	"errors"
	"strings"
	"sync/atomic"
	"time"

	"weensydb/wire"
)

// A Grant is a lock that is held. It renews itself until Unlock; but nothing can keep a
// lock for a process that is asleep, or cut off from the server. So there are two ways to
// do no harm without it: Lost tells that it may be over, and Tx.Fenced and Fence let
// others refuse what comes too late, also from a holder that has not looked at Lost.
type Grant struct {
	db    Coordinator
	names []string
	fence uint64
	ttl   int64 // ms

	database uint64 // that has granted it

	held context.Context // ends when the lease may be over
	end  context.CancelFunc
	over *time.Timer               // calls end
	ends atomic.Pointer[time.Time] // the lease, at the earliest: a timer is late in a process that was asleep
}

// lossMargin is how long before the end of a lease of ttl milliseconds its holder is told to stop.
func lossMargin(ttl int64) time.Duration {
	return min(time.Duration(ttl)*time.Millisecond/4, 7*time.Second)
}

// left returns the time until Lost is due.
func (g *Grant) left() time.Duration { return time.Until(g.Deadline()) - lossMargin(g.ttl) }

func newGrant(db Coordinator, r *wire.Coordination, a Answer) *Grant {
	g := &Grant{db: db, names: r.Names, fence: a.Number, ttl: r.TTL, database: a.database}
	g.held, g.end = context.WithCancel(onlyIn(db.Life(), g.database))
	g.ends.Store(&a.Ends)
	g.over = time.AfterFunc(g.left(), g.end)
	go g.keep()
	return g
}

// Fence is a number that is larger for every later grant of the lock, also across
// crashes and restores of the server. What the lock protects, if it is not in this
// database, should remember the largest that it has seen and refuse smaller ones.
func (g *Grant) Fence() uint64 { return g.fence }

// Deadline is the earliest time at which the lease can expire. Renewals move it until Lost is
// closed. Work under the lock must have stopped by then.
func (g *Grant) Deadline() time.Time { return *g.ends.Load() }

// Lost is closed when the holder must stop. If renewals fail, that is a quarter of the TTL, but at
// most 7 seconds, before Deadline. It is also closed when the server reports the loss, by Unlock
// and when the database is closed. A paused process learns of it when it resumes.
func (g *Grant) Lost() <-chan struct{} {
	if g.left() <= 0 {
		g.end() // the timer may be late
	}
	return g.held.Done()
}

// Unlock gives the lock back, even if ctx has ended. It returns ErrLost if the lease has
// ended. If it fails otherwise the lock stays locked until its lease ends.
func (g *Grant) Unlock(ctx context.Context) error {
	held := g.held.Err() == nil && time.Now().Before(g.Deadline())
	g.over.Stop()
	g.end()
	longer, cancel := prolong(onlyIn(ctx, g.database))
	defer cancel()
	r := &wire.Coordination{Op: wire.Unlock, Names: g.names[:1], Number: g.fence}
	_, err := g.db.Coordinate(longer, longer, r)
	if err == nil || held && errors.Is(err, ErrLost) && errors.Is(err, ErrUnknownOutcome) { // then an earlier try was answered, and the answer lost
		return nil
	}
	return &OpError{"Unlock", strings.Join(g.names, " "), err}
}

// keep renews the lease when a third of the time until Lost has passed, and tries again soon if that fails.
// An attempt has a third of what is left, lest one that gets stuck be the last.
func (g *Grant) keep() {
	r := &wire.Coordination{Op: wire.Renew, Names: g.names[:1], Number: g.fence, TTL: g.ttl}
	soon := time.Duration(g.ttl) * time.Millisecond / 30
	third := func() time.Duration { return g.left() / 3 }
	for pause, aside := third(), false; ; {
		select {
		case <-time.After(pause):
		case <-g.held.Done():
			return
		}
		ctx, cancel := context.WithTimeout(g.held, max(third(), soon))
		a, err := g.renew(ctx, r, aside)
		rejected := isRejected(err) && !aside // the shared connections may outlive a password
		aside = !aside && err != nil && ctx.Err() != nil
		cancel()
		switch pause = soon; {
		case errors.Is(err, ErrLost):
			g.ends.Store(new(time.Now()))
			g.end()
			return
		case rejected:
			return // the lease runs out
		case err == nil && !g.over.Stop():
			return // it came too late: Lost is closed
		case err == nil:
			g.ends.Store(&a.Ends)
			g.over.Reset(g.left())
			pause = third()
		}
	}
}

// renew is one attempt. aside: over a new connection, since the shared ones may be dead
// without knowing it.
func (g *Grant) renew(ctx context.Context, r *wire.Coordination, aside bool) (Answer, error) {
	if t, ok := g.db.(network); ok && aside {
		return t.wait(ctx, ctx, r)
	}
	return g.db.Coordinate(ctx, ctx, r)
}
