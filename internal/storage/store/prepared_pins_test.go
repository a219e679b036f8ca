package store

import (
	"fmt"
	"math"
	"slices"
	"testing"
	"time"

	"weensydb/internal/storage/lock"
	"weensydb/internal/testutil"
)

// TestPinnerIsFound: it takes no time to find the transaction for which an unlock has to wait, however
// many locks others depend on: everybody who wants a lock waits meanwhile. To prepare one of
// these is the measure.
func TestPinnerIsFound(t *testing.T) {
	testutil.Heavy(t)
	tab := newHolder(1 << 30)
	defer tab.arena.Close()
	fence := func(name string) lock.Request {
		_, d := tab.ask(lock.Request{Op: lock.Lock, Names: []string{name}, TTL: 1000}, 0)
		return lock.Request{Op: lock.Fence, Names: []string{name}, Number: d.Number}
	}
	prepare := func(name string, on lock.Request, times int) time.Duration {
		tx := &Transaction{Name: name, Outcomes: make([]Outcome, times)}
		for range times {
			tx.Requests = append(tx.Requests, Request{Op: Coordinate, Lock: &Coordination{Request: on}})
		}
		var res Result
		began := time.Now()
		if tab.Execute(&Request{Op: Transact, Tx: tx}, linearNow, &res); res.Status != OK {
			t.Fatalf("prepare %s: status %d", name, res.Status)
		}
		return time.Since(began)
	}
	many, one := fence("many"), fence("one")
	measure := time.Duration(math.MaxInt64)
	for i := range 100 {
		measure = min(measure, prepare(fmt.Sprint("t", i), many, MaxRequests))
	}
	prepare("last", one, 1)
	one.Op = lock.Unlock
	var took []time.Duration
	for range 101 {
		began := time.Now()
		if status, _ := tab.ask(one, 0); status != Held {
			t.Fatalf("unlock: status %d", status)
		}
		took = append(took, time.Since(began))
	}
	if fastest := slices.Min(took); fastest > measure/10 {
		t.Errorf("it takes %v to find one, and %v to prepare one", fastest, measure)
	}
}
