package store_test

import (
	"testing"

	"weensydb/internal/base/sys/heaplimit"
	"weensydb/internal/storage/lock"
	"weensydb/internal/storage/store"
)

// TestBacklogIsReported checks that heaplimit knows the size of the packed messages until they are gone.
func TestBacklogIsReported(t *testing.T) {
	const packed, unpacked, size = 1000, 128, 100
	before := heaplimit.Backlogs()
	arena := store.NewArena(16<<20, 64<<10)
	limits := &lock.Options{MaxMessages: packed + unpacked, MaxBytes: 1 << 20}
	table := store.New(store.Options{Log: new(store.Counter), Arena: arena, MaxItemSize: 1 << 20, Mailboxes: limits})
	repeat := func(n int, op lock.Op, body []byte) {
		for range n {
			c := &store.Coordination{Request: lock.Request{Op: op, Names: []string{"jobs"}, Body: body}}
			var res store.Result
			table.Execute(&store.Request{Op: store.Coordinate, Lock: c}, 1<<40, &res)
			if res.Status != store.OK || c.Answer.Status != lock.OK {
				t.Fatalf("%v: %v, %v", op, res.Status, c.Answer.Status)
			}
		}
	}
	expect := func(messages int64) {
		t.Helper()
		if got := heaplimit.Backlogs() - before; got < messages*size || got > messages*(size+4) {
			t.Errorf("%d bytes are reported for %d packed messages", got, messages)
		}
	}
	repeat(unpacked+packed, lock.Send, make([]byte, size))
	expect(packed)
	repeat(unpacked+packed, lock.Receive, nil)
	expect(0)
	repeat(unpacked+packed, lock.Send, make([]byte, size))
	arena.Close()
	expect(0)
}

// TestProceedAllocatesOnlyIfSomethingIsDue covers a step that runs twice for each request about a lock or a mailbox.
func TestProceedAllocatesOnlyIfSomethingIsDue(t *testing.T) {
	m := newMember(t, new([][]byte), 16<<20)
	if n := testing.AllocsPerRun(100, func() { m.Proceed(1) }); n > 0 {
		t.Errorf("%v allocations", n)
	}
}
