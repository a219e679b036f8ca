package engine

import (
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"weensydb/internal/base/idle"
	"weensydb/internal/storage/lock"
	"weensydb/internal/storage/store"
	"weensydb/internal/testutil"
)

// spaceLog is a log on a disk whose free space it learns only from CheckSpace.
type spaceLog struct {
	*roundLog
	engine     *Engine
	full, seen atomic.Bool
	checks     atomic.Int32
}

// CheckSpace reads the key k, which would deadlock if the caller held its stripe.
func (l *spaceLog) CheckSpace() {
	l.engine.Execute(new(getRequest("k")), new(store.Result), nil)
	l.seen.Store(l.full.Load())
	l.checks.Add(1)
}

func (l *spaceLog) Reserve(size, inserts int) (store.Reservation, store.Status) {
	if l.seen.Load() {
		return store.Reservation{}, store.NoDisk
	}
	return l.roundLog.Reserve(size, inserts)
}

func withSpaceLog(t *testing.T, test func(t *testing.T, e *Engine, log *spaceLog)) {
	synctest.Test(t, func(t *testing.T) {
		c, log := testConfig(), &spaceLog{roundLog: newRoundLog()}
		c.Pace = idle.NewPace()
		e := New(c, log)
		log.engine = e
		defer e.Free()
		e.Start(0)
		defer e.Stop()
		synctest.Wait()
		test(t, e, log)
	})
}

func TestWriteDuringRestChecksSpace(t *testing.T) {
	withSpaceLog(t, func(t *testing.T, e *Engine, log *spaceLog) {
		var res store.Result
		for _, want := range []store.Status{store.NoDisk, store.OK} {
			log.full.Store(want == store.NoDisk)
			e.pace.Rest()
			if e.Execute(new(setRequest("k", nil)), &res, nil); res.Status != want {
				t.Errorf("got the status %v, want %v", res.Status, want)
			}
		}
		e.Execute(new(setRequest("k", nil)), &res, nil)
		e.pace.Rest()
		e.Execute(new(getRequest("k")), &res, nil)
		if got := log.checks.Load(); got != 2 {
			t.Errorf("%d checks, want none for a read or for a write after the rest", got)
		}
	})
}

func TestLeaseEndDuringRestChecksSpace(t *testing.T) {
	withSpaceLog(t, func(t *testing.T, e *Engine, log *spaceLog) {
		const ttl = 100 * time.Second
		c := &store.Coordination{Request: lock.Request{Op: lock.Lock, Names: []string{"l"}, TTL: ttl.Milliseconds()}}
		e.Execute(&store.Request{Op: store.Coordinate, Lock: c}, new(store.Result), nil)
		time.Sleep(ttl - time.Second)
		if !e.pace.Resting() {
			t.Fatal("the engine is not resting")
		}
		before := log.checks.Load()
		time.Sleep(2 * time.Second)
		if log.checks.Load() == before {
			t.Error("the lease has ended without a check")
		}
	})
}

func TestRestMutants(t *testing.T) {
	testutil.CatchMutants(t, ".", []testutil.Mutant{{
		Name: "a write during a rest sees old free space", Test: "TestWriteDuringRestChecksSpace",
		File: "engine.go", Old: "&& mayLog(req) {", New: "&& mayLog(req) && !active {",
	}})
}
