package store

import (
	"fmt"
	"math/rand/v2"
	"runtime"
	"testing"

	"weensydb/internal/storage/lock"
	"weensydb/internal/testutil"
)

// BenchmarkWaiting tells what a request for a lock occupies while it waits, in bytes, its
// connection excepted: 10,000 of them for one lock, and for as many that are held.
func BenchmarkWaiting(b *testing.B) {
	const waiting = 10_000
	for name, locks := range map[string]int{"one": 1, "each": waiting} {
		b.Run(name, func(b *testing.B) {
			for b.Loop() {
				tab, _ := (&setting{}).newTable(rand.New(rand.NewPCG(1, 1)))
				ask := func(i int) *Coordination {
					c := &Coordination{Now: linearNow, Answered: func() {}, Request: lock.Request{
						Op: lock.Lock, Names: []string{fmt.Sprint("lock:", i%locks)}, TTL: 1000, Wait: 1000,
					}}
					tab.Execute(&Request{Op: Coordinate, Lock: c}, linearNow, &Result{})
					return c
				}
				for i := range locks {
					ask(i)
				}
				all := make([]*Coordination, waiting)
				before := testutil.LiveHeap()
				for i := range all {
					all[i] = ask(i)
				}
				b.ReportMetric(float64(testutil.LiveHeap()-before)/waiting, "B/waiting")
				runtime.KeepAlive(all)
				tab.arena.Close()
			}
		})
	}
}
