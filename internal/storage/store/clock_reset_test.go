//go:build !lockcheck

package store

import (
	"fmt"
	"testing"
)

// clockResets set the clock back to evictingNow in each role.
var clockResets = map[string]func(*Table){
	"leader":   func(t *Table) { t.ResetClock(func() int64 { return evictingNow }) },
	"follower": func(t *Table) { t.replayClockReset(t.Position(), t.clock.now(), evictingNow) },
}

// A snapshot that keeps expired items is called from within the search.
func TestClockResetSearchesWithoutTheAppendLock(t *testing.T) {
	for role, reset := range clockResets {
		e := newEvictingTable(t, EvictNone)
		e.set("k", 1, evictingNow+1)
		e.clock.advance(evictingNow + 1)
		var clock int64
		snap := &snapshot{image: Image{Position: e.Position()}}
		snap.exported.Store(true)
		snap.sink.Item = func(uint64, *Record) {
			if e.appendMu.TryLock() {
				e.appendMu.Unlock()
				clock, _ = e.Boundary(func() {})
			}
		}
		e.snapshot.Store(snap)
		reset(e.Table)
		e.snapshot.Store(nil)
		if clock != evictingNow {
			t.Errorf("%s: during the search, Boundary blocks or reports the old clock: %d", role, clock)
		}
		e.set("k", 1, farExpiry) // for the comparison with the log
	}
}

func TestClockResetReadsOnlyDueChunks(t *testing.T) {
	for role, reset := range clockResets {
		e := newEvictingTable(t, EvictNone)
		for i := range 2000 {
			e.set(fmt.Sprint(i), 1, farExpiry)
		}
		e.set("k", 1, evictingNow+1)
		e.clock.advance(evictingNow + 1)
		for i := range e.stripes {
			e.stripes[i].scanned = view{}
		}
		reset(e.Table)
		read := 0
		for i := range e.stripes {
			if e.stripes[i].scanned.key != nil {
				read++
			}
		}
		if left := e.count("k"); read != 1 || left != 0 {
			t.Errorf("%s: the reset has read items in %d stripes, and left %d expired ones", role, read, left)
		}
		e.set("k", 1, farExpiry) // for the comparison with the log
	}
}

func TestClockResetCountsLiveExpiringItems(t *testing.T) {
	e := newEvictingTable(t, EvictNone)
	const each = 100
	fill := func(prefix string) {
		for i := range 3 * each {
			e.set(fmt.Sprint(prefix, i), 1, []int64{Never, evictingNow + 1, farExpiry}[i%3])
		}
	}
	fill("flushed")
	e.do(&Request{Op: Flush})
	fill("live")
	for range 2 {
		e.clock.advance(evictingNow + 1)
		if reset, _ := e.ResetClock(func() int64 { return evictingNow }); reset.Expiring != each {
			t.Errorf("%d items keep an expiry time, want %d", reset.Expiring, each)
		}
	}
}
