package lock

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
)

// TestIndex compares ranges with those of a map while the index grows and shrinks.
func TestIndex(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 2))
	var x nameSet
	model := map[string]bool{}
	name := func() string { return fmt.Sprint(r.IntN(3000)) }
	for step := range 40_000 {
		if n := name(); step < 10_000 || r.IntN(50) == 0 {
			x.add(n)
			model[n] = true
		} else if model[n] {
			x.remove(n)
			delete(model, n)
		}
		if step%200 != 0 {
			continue
		}
		in := Range{Prefix: name()[:r.IntN(2)], After: []string{"", name()}[r.IntN(2)], Limit: r.IntN(3) * 150}
		want := slices.DeleteFunc(slices.Sorted(maps.Keys(model)), func(n string) bool { return !strings.HasPrefix(n, in.Prefix) || n <= in.After })
		if in.Limit > 0 {
			want = want[:min(len(want), in.Limit)]
		}
		if got := slices.Collect(x.within(in)); !slices.Equal(got, want) {
			t.Fatalf("step %d, %+v:\ngot  %v\nwant %v", step, in, got, want)
		}
	}
	if len(x.chunks) > 1+len(model)/(maxChunk/4) {
		t.Errorf("%d names are left in %d chunks", len(model), len(x.chunks))
	}
}

// TestPageCost: a page allocates for its result, not for the other locks.
func TestPageCost(t *testing.T) {
	table := New(Options{})
	for i := range 10_000 {
		table.run(&Request{Op: Lock, Names: []string{fmt.Sprint("job/", i)}, TTL: 1}, uint64(i+1))
	}
	if page := table.HeldIn(Range{Prefix: "job/", After: "job/5", Limit: 2}, 0); len(page) != 2 || cap(page) > 4 || page[0].Name != "job/50" {
		t.Errorf("got %v with capacity %d", page, cap(page))
	}
}
