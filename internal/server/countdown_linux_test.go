package server

import (
	"cmp"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"weensydb/internal/testutil"
)

// TestCountdown holds a countdown against a sorted slice, while sockets come, go
// and begin anew.
func TestCountdown(t *testing.T) {
	seed := testutil.Seed(t)
	random := rand.New(rand.NewPCG(seed, 0))
	var d countdown
	var want []*sock
	byDue := func(a, b *sock) int { return cmp.Compare(a.due, b.due) }
	socks := make([]sock, 20)
	for step := range 10_000 {
		c := &socks[random.IntN(len(socks))]
		c.stopTiming()
		want = slices.DeleteFunc(want, func(o *sock) bool { return o == c })
		if random.IntN(3) > 0 {
			d.add(c, time.Duration(step+random.IntN(30)))
			want = append(want, c)
			slices.SortStableFunc(want, byDue)
		}
		if random.IntN(10) == 0 {
			now := time.Duration(step)
			for c := d.pop(now); c != nil; c = d.pop(now) {
				if c != want[0] || c.due > now || c.in != nil {
					t.Fatalf("seed %d, step %d: the wrong one is due", seed, step)
				}
				want = want[1:]
			}
			if len(want) > 0 && want[0].due <= now {
				t.Fatalf("seed %d, step %d: one that is due is left", seed, step)
			}
		}
		var got []*sock
		for c := d.first; c != nil; c = c.next {
			got = append(got, c)
		}
		if !slices.Equal(got, want) || len(want) > 0 && d.last != want[len(want)-1] {
			t.Fatalf("seed %d, step %d: %d are in it, want %d, or another order", seed, step, len(got), len(want))
		}
	}
}
