package counters

import (
	"slices"
	"testing"

	"weensydb/internal/wire"
)

func TestOpSetHoldsEveryCommand(t *testing.T) {
	want := []wire.Op{0, 63, 64, MaxOps - 1}
	var set OpSet
	for _, op := range want {
		var one OpSet
		one.Add(op)
		set.AddAll(&one)
	}
	for op := range wire.Op(MaxOps) {
		if set.Has(op) != slices.Contains(want, op) {
			t.Errorf("Has(%d) is %t", op, set.Has(op))
		}
	}
	var got []wire.Op
	for !set.Empty() {
		got = append(got, set.Pop())
	}
	if !slices.Equal(got, want) {
		t.Errorf("popped %d, want %d", got, want)
	}
}
