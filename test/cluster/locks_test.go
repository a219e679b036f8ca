//go:build linux

package cluster

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"weensydb/client"
	"weensydb/internal/testutil"
)

// A long lease outlasts a failover. A short one is left to expire.
const (
	longLease  = 1500 * time.Millisecond
	shortLease = 30 * time.Millisecond
)

// locks is the workload of the lock "lock" and the item "fenced".
type locks struct {
	began    time.Time
	requests atomic.Int64

	mu     sync.Mutex // guards events
	events []lockEvent
}

func (w *locks) now() time.Duration { return time.Since(w.began) }

func (w *locks) record(e lockEvent) {
	w.mu.Lock()
	defer w.mu.Unlock()
	e.back = w.now()
	w.events = append(w.events, e)
}

// overText is the step of a client that repeats each request until it is answered.
func (w *locks) overText(s *session) step {
	return func(rng *rand.Rand) (bool, error) {
		lease, e := longLease, lockEvent{verb: grant, call: w.now()}
		if rng.IntN(5) == 0 {
			lease = shortLease
		}
		lines, sent, repeated, err := insist(s, fmt.Sprintf("lock lock %d 200 id%d\r\n", lease.Milliseconds(), w.requests.Add(1)), "")
		if err != nil || lines[0] == "BUSY" || lines[0] == "LOST" && repeated {
			return true, err
		}
		var left, waited time.Duration
		if _, err := fmt.Sscanf(lines[0], "LOCKED %d %d %d", &e.fence, &left, &waited); err != nil {
			return false, fmt.Errorf("lock is answered with %q", lines)
		}
		e.until = sent.Sub(w.began) + (waited+left)*time.Millisecond
		w.record(e)

		value := fmt.Sprint(e.fence)
		fenced := fmt.Sprintf("begin\r\nfence lock %s\r\nset fenced 0 0 %d\r\n%[1]s\r\ncommit\r\n", value, len(value))
		if lease == shortLease {
			time.Sleep(time.Duration(rng.Int64N(int64(3 * lease))))
		}
		err = w.attempt(s, write, e.fence, fenced, "COMMITTED", "ABORTED 1 STALE")
		if err == nil && lease == longLease {
			err = w.attempt(s, release, e.fence, "unlock lock "+value+"\r\n", "UNLOCKED", "LOST")
		}
		if err == nil && rng.IntN(4) == 0 { // with a token that is probably old
			err = w.attempt(s, write, e.fence, fenced, "COMMITTED", "ABORTED 1 STALE")
		}
		return true, errors.Join(err, w.read(s))
	}
}

func (w *locks) attempt(s *session, verb lockVerb, fence uint64, request, success, lost string) error {
	call := w.now()
	lines, _, repeated, err := insist(s, request, success, lost)
	if err == nil {
		w.record(lockEvent{verb: verb, fence: fence, call: call, lost: lines[len(lines)-1] == lost, repeated: repeated})
	}
	return err
}

func (w *locks) read(s *session) error {
	e := lockEvent{verb: read, call: w.now()}
	lines, _, _, err := insist(s, "get fenced\r\n", "END")
	if err == nil && strings.HasPrefix(lines[0], "VALUE ") {
		e.fence, err = strconv.ParseUint(lines[1], 10, 64)
	}
	if err == nil {
		w.record(e)
	}
	return err
}

// overClient is the step of a program with a Mutex.
func (w *locks) overClient(db *client.Client) step {
	mutex := db.Mutex("lock")
	mutex.TTL = longLease
	return func(*rand.Rand) (bool, error) {
		ctx, cancel := context.WithTimeout(context.Background(), testutil.Timeout)
		defer cancel()
		call := w.now()
		g, err := mutex.Lock(ctx)
		if err != nil {
			return false, nil
		}
		w.record(lockEvent{verb: grant, fence: g.Fence(), call: call, until: call + longLease})

		e := lockEvent{verb: write, fence: g.Fence(), call: w.now()}
		if !testutil.Poll(func() bool {
			err = db.Update(ctx, []string{"fenced"}, func(tx *client.Tx) error {
				tx.Fenced(g)
				return tx.Set("fenced", fmt.Append(nil, g.Fence()))
			})
			e.repeated = e.repeated || outcomeOf(err) == unknown
			e.lost = outcomeOf(err) == refused && errors.Is(err, client.ErrLost)
			return err == nil || e.lost
		}) {
			return false, fmt.Errorf("a fenced write keeps failing: %w", err)
		}
		w.record(e)

		// Unlock repeats its request, so its result does not say whether the lock was held.
		call = w.now()
		err = g.Unlock(ctx)
		w.record(lockEvent{verb: release, fence: g.Fence(), call: call, lost: true, repeated: true})
		return err == nil, nil
	}
}

// verify reads the item once more, and checks the history. The workers must have stopped.
func (w *locks) verify(s *session) error {
	if err := w.read(s); err != nil {
		return err
	}
	if err := checkLock(w.events); err != nil {
		return fmt.Errorf("lock history begun at %s: %w", w.began.Format("15:04:05.000"), err)
	}
	return nil
}
