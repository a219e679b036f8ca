package client

import (
	"context"
	"errors"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"weensydb/internal/clients/lowlevel"
	"weensydb/internal/wire"
)

// A lender is a Coordinator that grants one lock, over a network that takes its time and
// loses things. It knows when the lease really ends. Its clock is that of synctest.
type lender struct {
	Coordinator
	life    context.Context
	delay   time.Duration // of requests and replies, at most
	lossy   bool          // half of the replies to renewals are lost
	hurried bool          // broken: it counts the lease from when the reply came

	silent atomic.Bool // nothing gets through any more
	taken  atomic.Bool // somebody has ended the grant

	mu     sync.Mutex // guards what follows
	random *rand.Rand
	ends   time.Time // the lease, truly
}

func (l *lender) Life() context.Context { return l.life }

func (l *lender) Coordinate(ctx, _ context.Context, r *wire.Coordination) (lowlevel.Answer, error) {
	sent := time.Now()
	if !l.travel(ctx) {
		return lowlevel.Answer{}, ErrUnknownOutcome
	}
	waited := time.Duration(0)
	switch {
	case l.taken.Load():
		return lowlevel.Answer{}, ErrLost
	case r.Op == wire.Unlock:
		return lowlevel.Answer{}, nil
	case r.Op == wire.Lock:
		waited = time.Hour
		time.Sleep(waited)
	}
	l.mu.Lock()
	l.ends = time.Now().Add(time.Duration(r.TTL) * time.Millisecond)
	l.mu.Unlock()
	if !l.travel(ctx) || l.lossy && r.Op == wire.Renew && l.upTo(2) == 0 {
		return lowlevel.Answer{}, ErrUnknownOutcome
	}
	if l.hurried {
		sent = time.Now().Add(-waited)
	}
	return lowlevel.Answer{Number: 7, Ends: lowlevel.LeaseEnds(sent, waited.Milliseconds(), r.TTL)}, nil
}

// travel is the way of a message. It reports false if it does not arrive before ctx ends.
func (l *lender) travel(ctx context.Context) bool {
	way := l.upTo(l.delay) + 1
	if l.silent.Load() {
		way = 1 << 60
	}
	select {
	case <-time.After(way):
		return true
	case <-ctx.Done():
		return false
	}
}

// upTo returns a random duration below d.
func (l *lender) upTo(d time.Duration) time.Duration {
	l.mu.Lock()
	defer l.mu.Unlock()
	return time.Duration(l.random.Int64N(int64(d)))
}

// withLender calls f with a grant of 10 s in a world of its own, whose time passes at once.
func withLender(t *testing.T, l *lender, seed uint64, f func(t *testing.T, g *Grant)) {
	synctest.Test(t, func(t *testing.T) {
		life, end := context.WithCancel(t.Context())
		defer end()
		l.life, l.random, l.delay = life, rand.New(rand.NewPCG(seed, 0)), max(l.delay, 1)
		m := NewMutex(l, "a")
		m.TTL = 10 * time.Second
		g, err := m.Lock(t.Context())
		must(t, err)
		f(t, g)
	})
}

// TestGrantLasts: an hour on a network that loses half of the replies.
func TestGrantLasts(t *testing.T) {
	withLender(t, &lender{delay: 100 * time.Millisecond, lossy: true}, 1, func(t *testing.T, g *Grant) {
		select {
		case <-g.Lost():
			t.Error("lost, though the server answers half of the time")
		case <-time.After(time.Hour):
		}
		must(t, g.Unlock(t.Context()))
		<-g.Lost()
	})
}

// lostInTime lets the server fall silent at some moment, and reports whether Lost is closed
// a quarter of the TTL before the lease ends there.
func lostInTime(t *testing.T, l *lender, seed uint64) (inTime bool) {
	withLender(t, l, seed, func(t *testing.T, g *Grant) {
		time.AfterFunc(l.upTo(time.Minute), func() { l.silent.Store(true) })
		<-g.Lost()
		l.mu.Lock()
		inTime = time.Until(l.ends) >= 2500*time.Millisecond && !g.Deadline().After(l.ends)
		l.mu.Unlock()
	})
	return inTime
}

// TestGrantLostInTime: RELIABILITY, at most one unexpired holder. A client that the server
// does not answer any more knows that its lease is over before it is over there, however
// long it had waited for it and however long messages take.
func TestGrantLostInTime(t *testing.T) {
	late := 0
	for seed := range uint64(200) {
		if !lostInTime(t, &lender{delay: 3 * time.Second}, seed) {
			t.Fatalf("seed %d: the lease was over before Lost was closed", seed)
		}
		if !lostInTime(t, &lender{delay: 3 * time.Second, hurried: true}, seed) {
			late++
		}
	}
	if late == 0 {
		t.Error("who counts from the reply is never late: the test shows nothing")
	}
}

// TestGrantTaken: what the server says counts, whatever the clock says.
func TestGrantTaken(t *testing.T) {
	l := &lender{}
	withLender(t, l, 1, func(t *testing.T, g *Grant) {
		l.taken.Store(true)
		asked := time.Now()
		<-g.Lost()
		if waited := time.Since(asked); waited > 4*time.Second {
			t.Errorf("it learnt of it after %v, though it renews every third of 10 s", waited)
		}
		if g.Deadline().After(time.Now()) {
			t.Error("the Deadline of a lock that is gone is in the future")
		}
		if err := g.Unlock(t.Context()); !errors.Is(err, ErrLost) {
			t.Errorf("Unlock: %v", err)
		}
	})
}

// A slowGranter answers a request for a lock when most of the lease has passed.
type slowGranter struct{ hermit }

func (*slowGranter) Coordinate(_, _ context.Context, r *wire.Coordination) (lowlevel.Answer, error) {
	a := lowlevel.Answer{Number: 7, Ends: lowlevel.LeaseEnds(time.Now(), 0, r.TTL)}
	if r.Op == wire.Lock {
		time.Sleep(defaultTTL * 9 / 10)
	}
	return a, nil
}

func TestGrantThatArrivesWithinTheMarginIsRenewed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g, err := NewMutex(&slowGranter{hermit{life: t.Context()}}, "a").Lock(t.Context())
		must(t, err)
		select {
		case <-g.Lost():
			t.Error("lost, though the server renews it")
		case <-time.After(time.Minute):
		}
	})
}

// TestGrantClosed: nobody renews a lock for a program that has closed the database.
func TestGrantClosed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		life, end := context.WithCancel(t.Context())
		l := &lender{life: life, random: rand.New(rand.NewPCG(1, 2)), delay: 1}
		g, err := NewMutex(l, "a").Lock(t.Context())
		must(t, err)
		end()
		synctest.Wait()
		if g.held.Err() == nil {
			t.Error("Lost is not closed")
		}
	})
}

// A hermit is a Coordinator that cannot be reached at first.
type hermit struct {
	Coordinator
	life  context.Context
	away  int // so many times
	asked []wire.Op
}

func (h *hermit) Life() context.Context { return h.life }

func (h *hermit) Coordinate(_, _ context.Context, r *wire.Coordination) (lowlevel.Answer, error) {
	if h.away--; h.away >= 0 {
		return lowlevel.Answer{}, context.DeadlineExceeded
	}
	h.asked = append(h.asked, r.Op)
	return lowlevel.Answer{Number: 7, Ends: time.Now().Add(time.Hour)}, nil
}

// TestGiveBackLater: a lock that nobody knows to hold is given back also if the server is away
// for a while, as long as the lease may last.
func TestGiveBackLater(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := &hermit{life: t.Context(), away: 10}
		NewMutex(h, "a").giveBack(&wire.Coordination{Op: wire.Lock, Names: []string{"a"}, TTL: time.Hour.Milliseconds()})
		if !slices.Equal(h.asked, []wire.Op{wire.Lock, wire.Unlock}) {
			t.Errorf("the server was asked %v", h.asked)
		}
	})
}
