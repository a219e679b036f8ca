package store

import (
	"fmt"
	"testing"

	"weensydb/internal/storage/lock"
)

// BenchmarkFindPinner finds the transaction for which an unlock has to wait. Every request on a lock waits meanwhile,
// so the time must not grow with the number of transactions that depend on other locks.
func BenchmarkFindPinner(b *testing.B) {
	for _, others := range []int{0, 100} {
		b.Run(fmt.Sprint("others=", others), func(b *testing.B) {
			tab := newHolder(1 << 30)
			defer tab.arena.Close()
			fence := func(name string) lock.Request {
				_, d := tab.ask(lock.Request{Op: lock.Lock, Names: []string{name}, TTL: 1000}, 0)
				return lock.Request{Op: lock.Fence, Names: []string{name}, Number: d.Number}
			}
			prepare := func(name string, on lock.Request, times int) {
				tx := &Transaction{Name: name, Outcomes: make([]Outcome, times)}
				for range times {
					tx.Requests = append(tx.Requests, Request{Op: Coordinate, Lock: &Coordination{Request: on}})
				}
				var res Result
				if tab.Execute(&Request{Op: Transact, Tx: tx}, linearNow, &res); res.Status != OK {
					b.Fatalf("prepare %s: status %d", name, res.Status)
				}
			}
			many, one := fence("many"), fence("one")
			for i := range others {
				prepare(fmt.Sprint("t", i), many, MaxRequests)
			}
			prepare("last", one, 1)
			one.Op = lock.Unlock
			for b.Loop() {
				if status, _ := tab.ask(one, 0); status != Held {
					b.Fatalf("unlock: status %d", status)
				}
			}
		})
	}
}
