package replay

import (
	"testing"
	"testing/synctest"
	"time"
)

// TestRestoresOfOneArchiveRise restores ever later moments of an archive that has none of the restored databases.
func TestRestoresOfOneArchiveRise(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := newHistory(t)
		first := time.Now().UnixMilli()
		h.base(first, first)
		h.seal(first)
		write := func(pause time.Duration) int64 {
			time.Sleep(pause)
			now := time.Now().UnixMilli()
			h.log(0, now, put("k", "v"))
			h.seal(now)
			return now
		}
		var reached uint64
		restore := func(moment int64, afterToken uint64) {
			t.Helper()
			time.Sleep(time.Second)
			r := h.wantWith(Options{Target: AtTime(moment), Now: time.Now(), AfterToken: afterToken}, "k=v")
			position, id := r.info.RestoredNumbers()
			if min(position, id) <= max(reached, afterToken) {
				t.Fatalf("the moment %d continues at %d and %d, after %d", moment, position, id, max(reached, afterToken))
			}
			reached = max(position, id) + 1_000_000
		}
		moments := []int64{write(time.Hour), write(48 * time.Hour), write(time.Hour)}
		for _, moment := range moments {
			restore(moment, 0)
		}
		for range 10 { // the original is still running
			restore(write(time.Minute), 0)
		}
		time.Sleep(24 * time.Hour)
		restore(moments[0], 0)
		restore(moments[0], 1<<46)
	})
}
