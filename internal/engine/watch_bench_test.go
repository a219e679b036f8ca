package engine

import (
	"context"
	"fmt"
	"runtime"
	"slices"
	"sync"
	"testing"
	"time"

	"weensydb/internal/watch"
	"weensydb/stable"
	"weensydb/store"
)

// BenchmarkIdleWatchers measures what 1,000 watchers of other prefixes cost durable writers. Each
// iteration times the same writes with and without them, in alternating order. The result is the
// median ratio. Keys and prefixes interleave, so a write descends to the bottom of the trie.
func BenchmarkIdleWatchers(b *testing.B) {
	for _, c := range []struct {
		name                   string
		writers, depth, rounds int
	}{{"pipelined", 4, 1000, 5}, {"concurrent", 64, 1, 20}} {
		b.Run(c.name, func(b *testing.B) {
			config := testConfig()
			config.Memory = 256 << 20
			db, err := start(config, stable.Options{Dir: b.TempDir()})
			if err != nil {
				b.Fatal(err)
			}
			defer db.Close()
			var requests []store.Request
			for i := range c.writers * c.depth {
				requests = append(requests, setRequest(fmt.Sprintf("tenant/%03d/data/%d", i%1000, i), make([]byte, 100)))
			}
			var ratios, alone []float64
			for i := 0; b.Loop(); i++ {
				var took [2]time.Duration
				for _, watched := range []int{i % 2, 1 - i%2} {
					stop := startWatchers(db.Engine, 1000*watched)
					runtime.GC()
					took[watched] = timeWrites(b, db.Engine, requests, c.depth, c.rounds)
					stop()
				}
				ratios, alone = append(ratios, float64(took[1])/float64(took[0])), append(alone, float64(took[0]))
			}
			slices.Sort(ratios)
			slices.Sort(alone)
			b.ReportMetric(0, "ns/op")
			b.ReportMetric(100*(ratios[len(ratios)/2]-1), "%slower")
			b.ReportMetric(alone[len(alone)/2]/float64(len(requests)*c.rounds), "ns/write")
		})
	}
}

// startWatchers returns when n watchers of different prefixes are waiting.
func startWatchers(e *Engine, n int) (stop func()) {
	ctx, cancel := context.WithCancel(context.Background())
	var started, running sync.WaitGroup
	for i := range n {
		started.Add(1)
		running.Go(func() {
			done := sync.OnceFunc(started.Done)
			for range e.Watch(ctx, watch.Request{Key: fmt.Appendf(nil, "tenant/%03d/config/", i)}) {
				done()
			}
		})
	}
	started.Wait()
	return func() {
		cancel()
		running.Wait()
	}
}

// timeWrites gives each writer depth of the requests. In each round it executes them, and waits
// until they are durable.
func timeWrites(b *testing.B, e *Engine, requests []store.Request, depth, rounds int) time.Duration {
	var writers sync.WaitGroup
	began := time.Now()
	for pipeline := range slices.Chunk(requests, depth) {
		writers.Go(func() {
			var res store.Result
			for range rounds {
				for i := range pipeline {
					for e.apply(&pipeline[i], &res); res.Status == store.LogBusy; e.apply(&pipeline[i], &res) {
						runtime.Gosched()
					}
				}
				if err := await(b.Context(), e, nil, res.Position); err != nil || res.Status != store.OK {
					b.Errorf("status %d: %v", res.Status, err)
				}
			}
		})
	}
	writers.Wait()
	return time.Since(began)
}
