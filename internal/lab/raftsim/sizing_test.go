package raftsim

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"weensydb/internal/testutil"
	"weensydb/sim"
)

// measure returns the latencies of a cluster at rest, and the time from a crash of its leader to
// the next acknowledged write.
func measure(t *testing.T, voters int, roundTrip time.Duration) (writes, reads, failovers []time.Duration) {
	const crashAt = 3 * time.Second
	var ops []*op
	var leader int
	w := sim.NewWorld(Scenario(Config{
		Voters: voters, Timeout: time.Second, Latency: roundTrip / 2, Sync: time.Millisecond,
		Pace: 200 * time.Millisecond, Calm: crashAt,
		observe: func(r *run) {
			ops, leader = r.history.ops, slices.IndexFunc(r.nodes, func(n *node) bool { return n.serving })+1
		},
	}))
	for seed := range uint64(50) {
		if f := w.Run(seed); f != nil {
			t.Fatal(f)
		}
		for _, o := range ops[1:] { // the first shares the first round of its term
			if o.sent < crashAt && o.wrote {
				writes = append(writes, o.replied-o.sent)
			} else if o.sent < crashAt {
				reads = append(reads, o.replied-o.sent)
			}
		}
		term := ops[0].term
		if f := w.Replay(seed, sim.Script{{Do: sim.Crash, From: fmt.Sprint(leader), At: crashAt}}, nil); f != nil {
			t.Fatal(f)
		}
		first := ops[slices.IndexFunc(ops, func(o *op) bool { return o.term > term && o.wrote && o.returned != 0 })]
		failovers = append(failovers, first.replied-crashAt)
	}
	return writes, reads, failovers
}

func median(d []time.Duration) time.Duration { return slices.Sorted(slices.Values(d))[len(d)/2] }

func TestSizingInTheManual(t *testing.T) {
	testutil.SoakOnly(t)
	var table strings.Builder
	for _, roundTrip := range []time.Duration{time.Millisecond, 30 * time.Millisecond} {
		for _, voters := range []int{3, 5} {
			writes, reads, failovers := measure(t, voters, roundTrip)
			fmt.Fprintf(&table, "| %d | %d ms | %.0f ms | %.0f ms | %.1f s | %.1f s |\n", voters, roundTrip.Milliseconds(),
				median(writes).Seconds()*1000, median(reads).Seconds()*1000, median(failovers).Seconds(), slices.Max(failovers).Seconds())
		}
	}
	page, err := os.ReadFile("../../../bench/README.md")
	if err != nil || !strings.Contains(strings.ReplaceAll(string(page), "\r", ""), table.String()) {
		t.Errorf("bench/README.md should have these rows (%v):\n%s", err, &table)
	}
}
