package simulated

import (
	"math"
	"math/rand/v2"
	"strconv"
	"sync"
	"time"

	"weensydb/internal/testutil/linear"
)

// A long lease outlasts some failovers. A short one is left to expire.
const (
	longLease  = 1500 * time.Millisecond
	shortLease = 50 * time.Millisecond
)

// locks is the workload of one lock, and of the item that it protects. A holder writes its fence there.
type locks struct {
	load *load

	mu        sync.Mutex
	events    []linear.LockEvent
	lastWrite time.Duration // when the latest acknowledged write of the item began
}

// record adds an event that has just ended with err.
func (w *locks) record(e linear.LockEvent, err error) error {
	e.Names = linear.FirstLock
	e.Return = w.load.now()
	if err != nil {
		e.Unknown, e.Return = true, math.MaxInt64
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	if outcomeOf(err) != refused {
		w.events = append(w.events, e)
	}
	if e.Verb == linear.WriteItem && err == nil && !e.Refused {
		w.lastWrite = max(w.lastWrite, e.Call)
	}
	return err
}

func (w *locks) attempt(verb linear.LockVerb, g *grant, request func() (bool, error)) error {
	call := w.load.now()
	current, err := request()
	return w.record(linear.LockEvent{Verb: verb, Fence: g.fence, Value: g.fence, Call: call, Refused: !current}, err)
}

func (w *locks) use(u user, rng *rand.Rand) error {
	call, lease := w.load.now(), pick(rng, shortLease, longLease, longLease)
	g, err := u.lock(lease)
	if g == nil || err != nil {
		return err
	}
	w.record(linear.LockEvent{Verb: linear.Acquire, Fence: g.fence, Call: call, Until: call + lease}, nil)
	time.Sleep(upTo(rng, 2*shortLease))
	writeErr := w.attempt(linear.WriteItem, g, g.write)
	err = w.attempt(linear.Release, g, g.unlock)
	if writeErr != nil {
		return writeErr
	}
	if err == nil && rng.IntN(3) == 0 { // with an old token
		err = w.attempt(linear.WriteItem, g, g.write)
	}
	if err != nil {
		return err
	}
	return w.read(u)
}

func (w *locks) read(u user) error {
	w.mu.Lock()
	lastWrite := w.lastWrite
	w.mu.Unlock()
	e := linear.LockEvent{Verb: linear.ReadItem, Call: w.load.now()}
	got, err := u.execute(linear.Op{Verb: linear.Get, Group: fencedGroup})
	if err != nil || got.Status == linear.NotFound && w.load.items.flushedSince(lastWrite) {
		return err
	}
	if got.Status == linear.Done {
		e.Value, err = strconv.ParseUint(*got.Value, 10, 64)
	}
	return w.record(e, err)
}
