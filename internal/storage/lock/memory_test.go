package lock

import (
	"fmt"
	"math"
	"runtime"
	"strings"
	"testing"

	"weensydb/internal/testutil"
)

// TestMemory compares what the Table says that it occupies with the heap.
func TestMemory(t *testing.T) {
	const count = 3600 // the maps have just grown
	name := func(i, length int) []string { return []string{fmt.Sprintf("%0*d", length, i)} }
	receipt := func(size int) func(*Table, int) {
		return func(t *Table, i int) {
			t.Apply(&AppendReceipt(nil, ReceiptID{byte(i), byte(i >> 8)}, make([]byte, size))[0], uint64(i+1), 0)
		}
	}
	send := func(t *Table, i int, box []string, size int) {
		t.run(&Request{Op: Send, Names: box, Body: make([]byte, size)}, uint64(i+1))
	}
	for _, c := range []struct {
		name string
		most int64 // bytes each
		fill func(*Table, int)
	}{
		{"held", 1000, func(t *Table, i int) {
			t.run(&Request{Op: Lock, Names: name(i, 17), TTL: 1}, uint64(i+1))
		}},
		{"held, with an ID", 1000, func(t *Table, i int) {
			t.run(&Request{Op: Lock, Names: name(i, 17), TTL: 1, ID: "id"}, uint64(i+1))
		}},
		{"waiting for one", 1000, func(t *Table, i int) {
			t.Wait(&Request{Op: Lock, Names: name(0, MaxNameLen), TTL: 1, Wait: 1}, t, 0)
		}},
		{"held, and another waits", 1000, func(t *Table, i int) {
			t.run(&Request{Op: Lock, Names: name(i, 17), TTL: 1}, uint64(i+1))
			t.Wait(&Request{Op: Lock, Names: name(i, 17), TTL: 1, Wait: 1}, t, 0)
		}},
		{"held after a wait", 1000, func(t *Table, i int) {
			w, _ := t.Wait(&Request{Op: Lock, Names: name(i, MaxNameLen), TTL: 1, Wait: 1}, t, 0)
			t.Wait(&Request{Op: Lock, Names: name(i, MaxNameLen), TTL: 1, Wait: 1}, t, 0)
			t.Leave(w)
			d, _ := t.Next(0)
			t.Apply(&d, uint64(i+1), 0)
		}},
		{"waiting for a message each", 1000, func(t *Table, i int) {
			t.Wait(&Request{Op: Receive, Names: name(i, 17), Wait: 1}, t, 0)
		}},
		{"receipts of a put", 200, receipt(26)},
		{"receipts just above a size class", 5000, receipt(3457 - receiptHeader)},
		{"packed messages of 100 bytes", 125, func(t *Table, i int) { send(t, i, name(0, MaxNameLen), 100) }},
		{"delayed messages of 100 bytes", 400, func(t *Table, i int) {
			t.run(&Request{Op: SendAfter, Names: name(0, 1), Body: make([]byte, 100), TTL: 1}, uint64(i+1))
		}},
		{"just enough messages to pack one", 400, func(t *Table, i int) { send(t, i, name(i/(packAfter+1), 1), 100) }},
		{"messages just above a size class", 5000, func(t *Table, i int) { send(t, i, name(0, 1), 3457) }},
		{"a message of 100 bytes each", 1000, func(t *Table, i int) { send(t, i, name(i, 17), 100) }},
		{"mailboxes that had 100 messages", 20, func(t *Table, i int) {
			send(t, i, name(i/100, 1), 0)
			for n := 0; i%100 == 99 && n < 99; n++ {
				t.run(&Request{Op: Receive, Names: name(i/100, 1)}, uint64(i+1))
			}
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
			const noise = 4
			packed := strings.HasPrefix(c.name, "packed") // They are charged what they take once they are unpacked.
			if real > c.most || said < real*19/20-noise || said > real*2+noise && !packed {
				t.Errorf("%d bytes each, but it says %d; at most %d are allowed", real, said, c.most)
			}
		})
	}
}

func TestMemoryIsReleased(t *testing.T) {
	const count = 5000
	before := testutil.LiveHeap()
	table := New(Options{MaxMessages: count, MaxBytes: count})
	for i := range uint64(count) {
		r := &Request{Op: Lock, Names: []string{fmt.Sprint(i)}, TTL: 1, Wait: 1, ID: "holder"}
		table.run(r, i+1)
		r.ID = "waiter"
		table.Wait(r, nil, 0)
		table.Wait(&Request{Op: Receive, Names: r.Names, Wait: 1}, nil, 0)
		table.Apply(&AppendReceipt(nil, ReceiptID{byte(i), byte(i >> 8)}, []byte("result"))[0], i+1, 0)
	}
	for table.Due() < math.MaxInt64 {
		now := table.Due()
		d, _ := table.Next(now)
		table.Apply(&d, count, now)
	}
	if kept := testutil.LiveHeap() - before; kept > 32<<10 || table.Memory() != 0 || table.Stats() != (Stats{}) {
		t.Errorf("an empty Table keeps %d bytes and counts %d: %+v", kept, table.Memory(), table.Stats())
	}
}

// A full database of an earlier version must still fit while it is replayed.
func TestReplayLeavesOutPadding(t *testing.T) {
	const size, inVersion03 = 32<<10 + 1, 33_451
	table := New(Options{})
	table.Replay(&Effect{Kind: Sent, Names: []string{"a"}, Body: make([]byte, size)}, 1)
	table.Replay(&Effect{Kind: Grant, Names: []string{"a"}, TTL: 1}, 2)
	if got := table.Memory(); got != inVersion03 {
		t.Errorf("%d bytes during replay, want %d", got, inVersion03)
	}
	table.Restart(0)
	if got := table.Memory(); got < 40<<10 {
		t.Errorf("%d bytes after Restart, but the message takes 40 KiB", got)
	}
}

// run decides and applies.
func (t *Table) run(r *Request, position uint64) Decision {
	d := t.Decide(r, 0)
	t.Apply(&d, position, 0)
	return d
}
