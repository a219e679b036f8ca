package store

import "testing"

func TestHitRestsOnlyOnWhatItReveals(t *testing.T) {
	for _, size := range []int{1, 3 * PageSize} {
		table := newHolder(16 << 20)
		execute := func(req Request) uint64 {
			res := Result{Room: func(n int) []byte { return make([]byte, 0, n) }}
			table.Execute(&req, 1000, &res)
			return res.Position
		}
		key, value := []byte("k"), make([]byte, size)
		want := func(position uint64, what string) {
			t.Helper()
			if got := execute(Request{Op: Get, Key: key}); got != position {
				t.Errorf("%d bytes, %s: the hit rests on position %d, want %d", size, what, got, position)
			}
		}
		written := execute(Request{Op: Set, Key: key, Value: value})
		for i := range 16 * len(table.stripes) {
			execute(Request{Op: Set, Key: []byte{'o', byte(i), byte(i >> 8)}})
		}
		want(written, "after writes of other keys")
		want(execute(Request{Op: Set, Key: key, Value: value}), "after an overwrite")
		want(execute(Request{Op: Touch, Key: key, Expiry: 9000}), "after a touch")

		tx := &Transaction{Name: "t", Requests: []Request{{Op: Set, Key: key}}, Outcomes: make([]Outcome, 1)}
		execute(Request{Op: Transact, Tx: tx})
		want(execute(Request{Op: Abort, Key: []byte("t")}), "after an abort has released its key")

		want(execute(Request{Op: Flush, Expiry: 8000}), "after a delayed flush")

		reset, _ := table.ResetClock(func() int64 { return 1 })
		want(table.Position(), "after a reset of the clock")
		if reset.To != 1 {
			t.Errorf("the clock was reset to %d", reset.To)
		}
	}
}
