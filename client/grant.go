package client

import (
	"context"
	"errors"
	"strings"
	"sync/atomic"
	"time"

	"weensydb/internal/base/chans"
	"weensydb/internal/clients/lowlevel"
	"weensydb/internal/wire"
)

// A Grant is a held lock. It renews its lease until Unlock, but a process pause or a network
// partition can still make the lease expire. Stop working when [Grant.Lost] is closed. To reject
// the writes of a stale holder that has not noticed yet, use [Tx.Fenced] or [Grant.Fence].
//
// Suspending the machine stops its monotonic clock. After it resumes, the holder learns within a
// third of the TTL that the lock is lost.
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

func newGrant(db Coordinator, r *wire.Coordination, a lowlevel.Answer) *Grant {
	g := holdLease(db, r, a)
	renewal := &wire.Coordination{Op: wire.Renew, Names: g.names[:1], Number: g.fence, TTL: g.ttl}
	go g.keep(renewal, func(_ lowlevel.Answer, err error) error { return err })
	return g
}

// holdLease times the lease of a lock or a message. The caller starts keep.
func holdLease(db Coordinator, r *wire.Coordination, a lowlevel.Answer) *Grant {
	g := &Grant{db: db, names: r.Names, fence: a.Number, ttl: r.TTL, database: a.Database}
	g.held, g.end = context.WithCancel(onlyIn(db.Life(), g.database))
	g.ends.Store(&a.Ends)
	g.over = time.AfterFunc(g.left(), g.end)
	return g
}

// Fence returns the fencing token. It increases with every grant of the lock, even across server
// crashes and restores. A resource outside this database should record the highest token that it
// has seen, and reject lower ones.
func (g *Grant) Fence() uint64 { return g.fence }

// Deadline returns the earliest time at which the lease can expire. Renewals extend it until Lost
// is closed. Work under the lock must have stopped by then.
func (g *Grant) Deadline() time.Time { return *g.ends.Load() }

// Lost returns a channel that is closed when the holder must stop. If renewals fail, that happens a
// quarter of the TTL, but at most 7 seconds, before Deadline. It is also closed when the server
// reports the loss, by Unlock and when the database is closed. A paused process sees it on
// resuming.
func (g *Grant) Lost() <-chan struct{} {
	if g.left() <= 0 {
		g.end() // the timer may be late
	}
	return g.held.Done()
}

// Unlock releases the lock, even if ctx is done. It returns ErrLost if the lease has already ended.
// After any other error, the lock may remain held until its lease expires.
func (g *Grant) Unlock(ctx context.Context) error {
	held := g.held.Err() == nil && time.Now().Before(g.Deadline())
	g.over.Stop()
	g.end()
	longer, cancel := prolong(onlyIn(ctx, g.database), farewell)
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
// note sees the result of each renewal r, and returns its error.
func (g *Grant) keep(r *wire.Coordination, note func(lowlevel.Answer, error) error) {
	soon := time.Duration(g.ttl) * time.Millisecond / 30
	third := func() time.Duration { return g.left() / 3 }
	for pause, aside := third(), false; ; {
		if !chans.Sleep(g.held, pause) {
			return
		}
		ctx, cancel := context.WithTimeout(g.held, max(third(), soon))
		a, err := g.renew(ctx, r, aside)
		err = note(a, err)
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
func (g *Grant) renew(ctx context.Context, r *wire.Coordination, aside bool) (lowlevel.Answer, error) {
	if t, ok := g.db.(network); ok && aside {
		return t.wait(ctx, ctx, r)
	}
	return g.db.Coordinate(ctx, ctx, r)
}
