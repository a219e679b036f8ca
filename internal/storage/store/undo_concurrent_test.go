package store_test

import (
	"math"
	"math/rand/v2"
	"runtime"
	"sync"
	"sync/atomic"
	"testing"

	"weensydb/internal/storage/store"
	"weensydb/internal/storage/undolog"
	"weensydb/internal/testutil"
)

// Versions reach the undo log out of the order of their positions, while rounds commit and the clock is reset.
func TestUndoAfterConcurrentWrites(t *testing.T) {
	g := newUndoGroup(t, 64<<20)
	var wall atomic.Int64
	wall.Store(1 << 40)
	for term := range uint64(8) {
		g.lead(0)
		var writers sync.WaitGroup
		for i := range uint64(3) {
			w := &workload{Rand: rand.New(rand.NewPCG(testutil.Seed(t), term<<8|i))}
			writers.Go(func() {
				for range 100 {
					w.wall = wall.Add(1)
					req := w.item()
					g.leader.Execute(&req, w.wall, new(store.Result))
					g.leader.Sweep(w.wall, 4, math.MaxInt)
					runtime.Gosched()
				}
			})
		}
		for i := range 40 {
			if i == 20 {
				wall.Add(-50)
				g.leader.ResetClock(wall.Load)
			}
			var round undolog.Mark
			g.leader.Boundary(func() { round = g.seal() })
			runtime.Gosched()
			g.commit(round)
		}
		writers.Wait()
		g.wantUndone()
	}
}
