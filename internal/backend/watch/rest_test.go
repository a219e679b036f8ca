package watch

import (
	"runtime"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

func TestOnlyManyWatchersReceiveBatches(t *testing.T) {
	many := runtime.GOMAXPROCS(0) * int(2*maxRest/restPerWatcher)
	for watchers, atOnce := range map[int]int32{3: 3, many: 1} {
		withHub(t, 64<<20, func(f *fixture) {
			var counts []*atomic.Int32
			for range watchers {
				counts = append(counts, f.count("a"))
			}
			wantEach := func(want int32) {
				synctest.Wait()
				for _, count := range counts {
					if got := count.Load(); got != want {
						f.t.Fatalf("one of %d watchers has %d events, want %d", watchers, got, want)
					}
				}
			}
			wantEach(0)
			for range 3 {
				f.set("a", 1)
				synctest.Wait()
			}
			wantEach(atOnce)
			time.Sleep(maxRest)
			wantEach(3)
		})
	}
}
