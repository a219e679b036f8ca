package store

import (
	"fmt"
	"math/rand/v2"
	"testing"

	"weensydb/internal/testutil"
)

// Only a few of the new sessions are ever read, so misses alone would hardly move the boundary between the chains.
func TestAbandonedItemsMakeRoomByAge(t *testing.T) {
	testutil.SoakOnly(t) // see TestRespiteEnds
	eachEvictingTable(t, func(t *testing.T, e *evictingTable) {
		turnover := e.abandon(sessionSize, 2)
		for i := range 2 * 2 * evictingMemory / sessionSize { // Each gets the most visits that an item can have.
			key := fmt.Sprint("abandoned", i)
			for n := 0; n < 3 && e.do(&Request{Op: Peek, Key: []byte(key)}) == OK; n++ {
				e.get(key)
			}
		}
		e.checkRareSessions(turnover)
	})
}

func TestRespiteEnds(t *testing.T) {
	testutil.Heavy(t)
	eachEvictingTable(t, func(t *testing.T, e *evictingTable) {
		turnover := e.abandon(sessionSize, 2)
		e.evictor.addRespite(10 * maxRespite)
		e.checkRareSessions(turnover)
	})
}

// One large victim makes many pages of small items due.
func TestLargeValuesAgeSmallItems(t *testing.T) {
	testutil.SoakOnly(t)
	const memory, size = 96 << 20, 300_000
	e := &evictingTable{Table: checkedTable(t, memory, 1<<20, true), t: t}
	setAndRead(e.Table, "abandoned", 2*memory/sessionSize, sessionSize)
	before := e.Stats().Items
	value := make([]byte, size)
	for i := range 3 * memory / size {
		e.do(&Request{Op: Set, Key: fmt.Append(nil, "new", i), Value: value})
	}
	if left := e.Stats().Items; left > before/4 {
		t.Errorf("%d of %d items are left after three turnovers", left, before)
	}
}

const sessionSize = 1000

// checkRareSessions adds three turnovers of sessions, a few of which are read a third of a turnover later.
func (e *evictingTable) checkRareSessions(turnover int) {
	const oneIn = 500
	asked, found := 0, 0
	for i := range 3 * turnover {
		e.set(fmt.Sprint("new", i), sessionSize, farExpiry)
		if i%oneIn != 0 {
			continue
		}
		hit := e.get(fmt.Sprint("new", i-turnover/3))
		if i < 2*turnover {
			continue
		}
		asked++
		if hit {
			found++
		}
	}
	if asked == 0 || found < asked*9/10 {
		e.t.Errorf("%d of %d sessions last until their first read", found, asked)
	}
	if left := e.count("abandoned"); left > turnover/4 {
		e.t.Errorf("%d of %d abandoned sessions are left after three turnovers", left, turnover)
	}
}

// Each popular item is read less than once per turnover, so many of them look unused at any time.
func TestItemsInUseDoNotAge(t *testing.T) {
	testutil.SoakOnly(t)
	eachEvictingTable(t, func(t *testing.T, e *evictingTable) {
		const size = 1000
		turnover := e.abandon(size, 1)
		popular := e.count("abandoned") * 8 / 10
		r := rand.New(rand.NewPCG(1, 2))
		read := func() bool {
			key := fmt.Sprint("popular", r.IntN(popular))
			hit := e.get(key)
			if !hit {
				e.set(key, size, farExpiry)
			}
			return hit
		}
		for range 8 * popular {
			read()
		}
		hits := 0
		for i := range 12 * turnover {
			e.set(fmt.Sprint("scan", i), size, farExpiry)
			if i%2 == 0 && read() && i >= 6*turnover {
				hits++
			}
		}
		percent := 100 * hits / (3 * turnover)
		t.Logf("%d%% of the reads of popular items hit", percent)
		if percent < 96 {
			t.Error("the popular items have aged")
		}
	})
}

// The working set fits, so none of it is ever missed.
func TestShortScansDisplaceNothing(t *testing.T) {
	testutil.Heavy(t)
	eachEvictingTable(t, func(t *testing.T, e *evictingTable) {
		const size = 2000
		const capacity = 2 * evictingMemory / size
		for round := range 10 {
			misses := 0
			for i := range capacity / 2 {
				if key := fmt.Sprint("hot", i); !e.get(key) {
					misses++
					e.set(key, size, Never)
					e.get(key)
				}
			}
			if round > 1 && misses > capacity/200 {
				t.Errorf("%d misses after %d scans", misses, round)
			}
			e.write(fmt.Sprint("scan", round, ":"), evictingMemory, Never)
		}
	})
}
