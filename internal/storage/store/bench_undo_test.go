package store

import (
	"fmt"
	"strconv"
	"testing"

	"weensydb/internal/storage/undolog"
)

// newOverwriter returns a Table with so many items, and a function that replaces one after another.
func newOverwriter(b *testing.B, items, size int) (t *Table, set func()) {
	arena := NewArena(4<<30, 1<<20)
	b.Cleanup(arena.Close)
	t = New(Options{Log: NewCounter(0), Arena: arena, MaxItemSize: 1 << 20})
	req, res, i := &Request{Op: Set, Value: make([]byte, size)}, new(Result), 0
	set = func() {
		i = (i + 7919) % items
		req.Key = strconv.AppendInt(req.Key[:0], int64(i), 10)
		t.Execute(req, 1, res)
	}
	for range items {
		set()
	}
	return t, set
}

// BenchmarkUndoLog measures a write with and without the undo log, in rounds of 100 kB.
func BenchmarkUndoLog(b *testing.B) {
	for _, size := range []int{100, 100_000} {
		for _, active := range []bool{false, true} {
			b.Run(fmt.Sprintf("size=%d/active=%v", size, active), func(b *testing.B) {
				t, set := newOverwriter(b, 1e6/size, size)
				if active {
					t.BeginUndo(undolog.Mark{Position: t.last, Clock: 1})
				}
				b.ReportAllocs()
				for i := 0; b.Loop(); i++ {
					set()
					if i%(1e5/size) == 0 {
						t.undo.Commit(undolog.Mark{Position: t.last, Clock: 1})
					}
				}
			})
		}
	}
}

// BenchmarkUndo measures the undo of 10,000 writes.
func BenchmarkUndo(b *testing.B) {
	for _, items := range []int{1e6, 1e7} {
		b.Run(fmt.Sprint("items=", items), func(b *testing.B) {
			t, set := newOverwriter(b, items, 10)
			for b.Loop() {
				b.StopTimer()
				t.BeginUndo(undolog.Mark{Position: t.last, Clock: 1})
				for range 10_000 {
					set()
				}
				b.StartTimer()
				if err := t.Undo(); err != nil {
					b.Fatal(err)
				}
			}
		})
	}
}
