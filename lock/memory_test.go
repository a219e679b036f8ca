package lock

import (
	"fmt"
	"runtime"
	"testing"

	"weensydb/internal/testutil"
)

// TestMemory compares what the Table says that it occupies with the heap.
func TestMemory(t *testing.T) {
	const count = 20_000
	for _, c := range []struct {
		name string
		most int64 // bytes each
		fill func(*Table, int)
	}{
		{"held", 1000, func(t *Table, i int) {
			t.run(&Request{Op: Lock, Names: []string{fmt.Sprint("lock", i)}, TTL: 1}, uint64(i+1))
		}},
		{"held, with an ID", 1000, func(t *Table, i int) {
			t.run(&Request{Op: Lock, Names: []string{fmt.Sprint("lock", i)}, TTL: 1, ID: "id"}, uint64(i+1))
		}},
		{"waiting for one", 1000, func(t *Table, i int) {
			t.Wait(&Request{Op: Lock, Names: []string{"lock"}, TTL: 1, Wait: 1}, t, 0)
		}},
		{"held, and another waits", 1000, func(t *Table, i int) {
			r := &Request{Op: Lock, Names: []string{fmt.Sprint("lock", i)}, TTL: 1, Wait: 1}
			t.run(r, uint64(i+1))
			t.Wait(r, t, 0)
		}},
		{"waiting for a message each", 1000, func(t *Table, i int) {
			t.Wait(&Request{Op: Receive, Names: []string{fmt.Sprint("box", i)}, Wait: 1}, t, 0)
		}},
		{"receipts of a put", 300, func(t *Table, i int) {
			t.Apply(&AppendReceipt(nil, ReceiptID{byte(i), byte(i >> 8)}, make([]byte, 26))[0], uint64(i+1), 0)
		}},
		{"messages of 100 bytes", 400, func(t *Table, i int) {
			t.run(&Request{Op: Send, Names: []string{"box"}, Body: make([]byte, 100)}, uint64(i+1))
		}},
		{"a message of 100 bytes each", 1000, func(t *Table, i int) {
			t.run(&Request{Op: Send, Names: []string{fmt.Sprint("box", i)}, Body: make([]byte, 100)}, uint64(i+1))
		}},
	} {
		t.Run(c.name, func(t *testing.T) {
			before := testutil.LiveHeap()
			table := New(Options{MaxMessages: count, MaxBytes: 1 << 40})
			for i := range count {
				c.fill(table, i)
			}
			real, said := (testutil.LiveHeap()-before)/count, table.Memory()/count
			runtime.KeepAlive(table)
			t.Logf("%d bytes each, and it says %d", real, said)
			if real > c.most || said < real*3/4 || said > real*2 {
				t.Errorf("%d bytes each, but it says %d; at most %d are allowed", real, said, c.most)
			}
		})
	}
}

// run decides and applies.
func (t *Table) run(r *Request, position uint64) Decision {
	d := t.Decide(r, 0)
	t.Apply(&d, position, 0)
	return d
}
