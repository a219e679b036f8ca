package store

import (
	"fmt"
	"runtime"
	"testing"

	"weensydb/internal/storage/lock"
	"weensydb/internal/testutil"
)

// TestPreparedMemory compares what prepared transactions are said to occupy with the heap.
func TestPreparedMemory(t *testing.T) {
	testutil.SoakOnly(t)
	for _, c := range []struct {
		name       string
		key, value int // their lengths
		requests   int
		op         Op
	}{
		{"small", 10, 1, 1, Set}, {"short keys", 10, 1, 200, Set}, {"long keys", MaxKeyLen, 1, 200, Set}, {"reads", MaxKeyLen, 0, 200, Get},
		{"values", 10, 10_000, 5, Set}, {"locks", MaxKeyLen, 0, 200, Coordinate},
	} {
		t.Run(c.name, func(t *testing.T) {
			tab := newHolder(1 << 30)
			defer tab.arena.Close()
			requests := make([]Request, c.requests)
			for i := range requests {
				name := fmt.Sprintf("%0*d", c.key, i)
				if requests[i] = (Request{Op: c.op, Value: make([]byte, c.value)}); c.op == Coordinate {
					_, grant := tab.ask(lock.Request{Op: lock.Lock, Names: []string{name}, TTL: 1000}, 0)
					requests[i].Lock = &Coordination{Request: lock.Request{Op: lock.Fence, Names: []string{name}, Number: grant.Number}}
				}
			}
			const count = 100
			before := testutil.LiveHeap()
			for n := range count {
				for i := range requests {
					requests[i].Key = fmt.Appendf(nil, "%0*d", c.key, n*c.requests+i)
				}
				var res Result
				tx := &Transaction{Name: fmt.Sprint(n), Requests: requests, Outcomes: make([]Outcome, c.requests)}
				if tab.Execute(&Request{Op: Transact, Tx: tx}, linearNow, &res); res.Status != OK {
					t.Fatalf("prepare: status %d", res.Status)
				}
			}
			clear(requests)
			real, said := (testutil.LiveHeap()-before)/count, tab.locks.ledger.size/count
			runtime.KeepAlive(tab)
			t.Logf("%d bytes each, and it says %d", real, said)
			if said < real*4/5 || said > real*2 {
				t.Errorf("%d bytes each, but it says %d", real, said)
			}
		})
	}
}
