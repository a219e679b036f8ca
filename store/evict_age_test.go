package store

import (
	"fmt"
	"math/rand/v2"
	"testing"

	"weensydb/internal/testutil"
)

// Only a few of the new sessions are ever read, so misses alone would hardly move the boundary between the chains.
func TestAbandonedItemsMakeRoomByAge(t *testing.T) {
	eachEvictingTable(t, func(t *testing.T, e *evictingTable) {
		const size, oneIn = 1000, 500
		turnover := e.abandon(size, 2)
		e.evictor.oldAge.Store(0) // The sessions were in use until now.
		asked, found := 0, 0
		for i := range 3 * turnover {
			e.set(fmt.Sprint("new", i), size, farExpiry)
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
			t.Errorf("%d of %d sessions last until their first read", found, asked)
		}
		if left := e.count("abandoned"); left > turnover/6 {
			t.Errorf("%d of %d abandoned sessions are left after three turnovers", left, turnover)
		}
	})
}

// Each popular item is read less than once per turnover, so many of them look unused at any time.
func TestItemsInUseDoNotAge(t *testing.T) {
	testutil.SkipInPlainRun(t)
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
