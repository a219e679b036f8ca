package engine

import (
	"math/rand/v2"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"weensydb/internal/testutil"
)

func TestSystemClockIsExact(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		time.Sleep(300 * time.Microsecond) // so that it begins within a millisecond
		clock := &systemClock{began: time.Now()}
		var readers sync.WaitGroup
		for seed := range uint64(4) {
			random := rand.New(rand.NewPCG(seed, 0))
			readers.Go(func() {
				for range 1000 {
					if got, want := clock.now(), time.Now().UnixMilli(); got != want {
						t.Errorf("got %d, want %d", got, want)
						return
					}
					time.Sleep(time.Duration(random.IntN(20)) * 100 * time.Microsecond)
				}
			})
		}
		readers.Wait()
	})
}

func TestSystemClockMutants(t *testing.T) {
	testutil.CatchMutants(t, ".", []testutil.Mutant{
		{
			Name: "a reading lasts a whole millisecond", Test: "TestSystemClockIsExact", File: "systemclock.go",
			Old: "c.until.Store(", New: "if active { left = time.Millisecond }; c.until.Store(",
		},
		{
			Name: "a reading lasts into the next millisecond", Test: "TestSystemClockIsExact", File: "systemclock.go",
			Old: "if int64(elapsed) <", New: "if active && int64(elapsed) == c.until.Load() || int64(elapsed) <",
		},
	})
}
