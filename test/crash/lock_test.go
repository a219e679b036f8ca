//go:build integration

package crash_test

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"testing"
	"time"

	"weensydb"
	"weensydb/internal/testutil"
	"weensydb/internal/testutil/linear"
)

// startLocks lets clients loose on two locks and an item each for groups of three.
func startLocks(l *lockLoad, groups int, rng *rand.Rand) (histories []*lockHistory, done chan error) {
	const perGroup = 3
	l.start = time.Now()
	done = make(chan error, groups*perGroup)
	for group := range groups {
		h := &lockHistory{prefix: fmt.Sprintf("g%d", numbered.Add(1)), load: l}
		histories = append(histories, h)
		for i := range perGroup {
			c := &lockClient{lockHistory: h, caller: caller{addr: l.addr}, id: group*perGroup + i, rng: rand.New(rand.NewPCG(rng.Uint64(), rng.Uint64()))}
			go func() { done <- c.run() }()
		}
	}
	return histories, done
}

// stop ends the clients and checks what they have seen.
func (l *lockLoad) stop(histories []*lockHistory, done chan error) error {
	l.stopped.Store(true)
	var errs []error
	for range cap(done) {
		errs = append(errs, <-done)
	}
	for _, h := range histories {
		errs = append(errs, linear.CheckLocks(h.events))
	}
	return errors.Join(errs...)
}

// await waits for more replies, while all clients go on.
func (l *lockLoad) await(more int64, done chan error) (ended error) {
	enough := l.replies.Load() + more
	if !testutil.Poll(func() bool {
		select {
		case err := <-done:
			done <- nil // stop counts them
			ended = fmt.Errorf("a client has ended: %w", err)
			return true
		default:
			return l.replies.Load() >= enough
		}
	}) {
		return fmt.Errorf("%w: %d replies in %v", errSilent, l.replies.Load(), longWait)
	}
	return ended
}

// killsOfMode is how often a test kills the server in each of the three modes.
func killsOfMode() int {
	if testing.Short() {
		return 1
	}
	return (*killsFlag + 2) / 3
}

// TestLocks: whenever the server is killed, in every mode, there is at most one holder
// whose lease is not over, fences grow, and no old one is accepted.
func TestLocks(t *testing.T) {
	t.Parallel()
	rng := newRand(t)
	for _, durability := range modes {
		t.Run(string(durability), func(t *testing.T) {
			o := orders{Dir: newDir(t), Durability: durability, Sockets: true, Snapshots: durability == weensydb.DurabilityAlways}
			c, err := start(o)
			if err != nil {
				t.Fatal(err)
			}
			l := &lockLoad{addr: c.Weensy, plain: durability != weensydb.DurabilityAlways}
			histories, done := startLocks(l, 3, rng)
			for range killsOfMode() {
				if err = l.await(1+rng.Int64N(200), done); err != nil {
					break
				}
				c.Kill()
				if c, err = start(o); err != nil {
					t.Fatal(err)
				}
			}
			if err == nil {
				err = l.await(100, done)
			}
			err = errors.Join(err, l.stop(histories, done))
			c.Kill()
			t.Logf("%d requests, %d grants, %d given back too late, %d writes refused", l.replies.Load(), l.granted.Load(), l.over.Load(), l.refused.Load())
			if err != nil {
				t.Fatal(err)
			}
			if l.granted.Load() == 0 {
				t.Error("nobody got a lock")
			}
		})
	}
}

// twists are what a server could do wrongly, done by its clients.
var twists = map[string]twist{
	"nothing": nil,
	"a lock is granted twice": func(c *lockClient, e *linear.LockEvent) {
		if e.Verb == linear.Acquire && e.Refused {
			e.Refused = false
			e.Fence = c.newest() + 1
			e.Until = c.load.now() + time.Hour
		}
	},
	"a fence is not checked": func(c *lockClient, e *linear.LockEvent) {
		if e.Verb == linear.WriteItem && e.Refused {
			c.ask(c.set(e.Value), 1)
			e.Refused = false
		}
	},
	"a lease ends early": func(c *lockClient, e *linear.LockEvent) {
		if (e.Verb == linear.Acquire || e.Verb == linear.Renew) && !e.Refused {
			e.Until += time.Hour
		}
	},
}

// newest is the largest fence that is known of.
func (h *lockHistory) newest() (fence uint64) {
	h.mu.Lock()
	defer h.mu.Unlock()
	for _, e := range h.events {
		fence = max(fence, e.Fence)
	}
	return fence
}

// TestCatchesLocks has clients see what no server may do.
func TestCatchesLocks(t *testing.T) {
	testutil.SoakOnly(t)
	c, err := start(orders{Dir: newDir(t), Durability: weensydb.DurabilityAlways, Sockets: true})
	if err != nil {
		t.Fatal(err)
	}
	defer c.Kill()
	rng := newRand(t)
	for name, twist := range twists {
		t.Run(name, func(t *testing.T) {
			l := &lockLoad{addr: c.Weensy, twist: twist}
			histories, done := startLocks(l, 1, rng)
			err := errors.Join(l.await(400, done), l.stop(histories, done))
			if (err == nil) != (twist == nil) || twist != nil && !errors.Is(err, linear.ErrLockHistory) {
				t.Errorf("the checker says %v", err)
			}
		})
	}
}
