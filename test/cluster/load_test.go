//go:build integration && linux

package cluster

import (
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"time"

	"weensydb/internal/testutil"
)

// A load is a set of workers, each of which repeats a step. The test must defer stop.
type load struct {
	bed      *testbed
	stopping atomic.Bool
	workers  sync.WaitGroup
	progress []*atomic.Int64 // of each worker, the steps that the cluster has served
}

func newRand() *rand.Rand {
	return rand.New(rand.NewPCG(testutil.DefaultSeed(), uint64(testutil.N[int64](1<<62))))
}

// A step reports whether it was served. An error fails the test.
type step func(rng *rand.Rand) (served bool, err error)

// repeat starts a worker, with a mean pause between its steps.
func (l *load) repeat(pause time.Duration, do step) {
	progress, rng := new(atomic.Int64), newRand()
	l.progress = append(l.progress, progress)
	l.workers.Go(func() {
		for !l.stopping.Load() {
			served, err := do(rng)
			if err != nil {
				l.bed.t.Error(time.Now().Format("15:04:05.000"), err)
				return
			}
			if served {
				progress.Add(1)
			}
			time.Sleep(time.Duration(rng.Int64N(int64(2 * pause))))
		}
	})
}

// advance waits until every worker has been served again.
func (l *load) advance() {
	l.bed.t.Helper()
	var before []int64
	for _, p := range l.progress {
		before = append(before, p.Load())
	}
	for i, p := range l.progress {
		l.bed.await("every client is served", func() bool { return p.Load() > before[i] || l.bed.t.Failed() })
	}
	if l.bed.t.Failed() {
		l.bed.t.FailNow()
	}
}

func (l *load) stop() {
	l.stopping.Store(true)
	l.workers.Wait()
}
