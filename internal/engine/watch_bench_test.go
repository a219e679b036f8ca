package engine

import (
	"context"
	"fmt"
	"runtime"
	"slices"
	"sync"
	"testing"
	"time"

	"weensydb/internal/backend/watch"
	"weensydb/internal/storage/store"
	"weensydb/internal/storage/wal"
	"weensydb/internal/testutil"
)

// BenchmarkIdleWatchers measures what 1,000 watchers of other prefixes cost durable writers. Each
// iteration times the same writes with and without them, in alternating order. The results are
// medians of the ratios, for elapsed time and for CPU time. Each key shares ten bytes with a prefix.
func BenchmarkIdleWatchers(b *testing.B) {
	for _, c := range []struct {
		name                   string
		writers, depth, rounds int
	}{{"pipelined", 4, 1000, 5}, {"concurrent", 64, 1, 20}} {
		b.Run(c.name, func(b *testing.B) {
			config := testConfig()
			config.Memory = 256 << 20
			db, err := start(config, wal.Options{Dir: b.TempDir()})
			if err != nil {
				b.Fatal(err)
			}
			defer db.Close()
			var requests []store.Request
			for i := range c.writers * c.depth {
				requests = append(requests, setRequest(fmt.Sprintf("tenant/%03d/data/%d", i%1000, i), make([]byte, 100)))
			}
			var elapsedRatios, cpuRatios, cpuAlone []float64
			for i := 0; b.Loop(); i++ {
				var elapsed, cpu [2]float64
				for _, watched := range []int{i % 2, 1 - i%2} {
					stop := startWatchers(db.Engine, 1000*watched)
					runtime.GC()
					began, cpuBefore := time.Now(), testutil.CPUTime()
					writeDurably(b, db.Engine, requests, c.depth, c.rounds)
					elapsed[watched], cpu[watched] = float64(time.Since(began)), float64(testutil.CPUTime()-cpuBefore)
					stop()
				}
				elapsedRatios, cpuRatios = append(elapsedRatios, elapsed[1]/elapsed[0]), append(cpuRatios, cpu[1]/cpu[0])
				cpuAlone = append(cpuAlone, cpu[0])
			}
			median := func(s []float64) float64 { return slices.Sorted(slices.Values(s))[len(s)/2] }
			b.ReportMetric(0, "ns/op")
			b.ReportMetric(100*(median(elapsedRatios)-1), "%slower")
			b.ReportMetric(100*(median(cpuRatios)-1), "%more-cpu")
			b.ReportMetric(median(cpuAlone)/float64(len(requests)*c.rounds), "cpu-ns/write")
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

// writeDurably gives each writer depth of the requests. In each round it executes them, and waits
// until they are durable.
func writeDurably(b *testing.B, e *Engine, requests []store.Request, depth, rounds int) {
	var writers sync.WaitGroup
	for pipeline := range slices.Chunk(requests, depth) {
		writers.Go(func() {
			var res store.Result
			for range rounds {
				for i := range pipeline {
					for e.apply(&pipeline[i], &res); res.Status == store.LogBusy; e.apply(&pipeline[i], &res) {
						runtime.Gosched()
					}
				}
				stable := make(chan struct{})
				e.WhenStable(res.Position, func() { close(stable) })
				if <-stable; res.Status != store.OK {
					b.Errorf("status %d", res.Status)
				}
			}
		})
	}
	writers.Wait()
}
