package load

import (
	"slices"
	"sync"
	"testing"
	"time"
)

// TestTurns: who is first in one round is last in the next.
func TestTurns(t *testing.T) {
	var mu sync.Mutex // guards order
	var order []string
	var targets []Target
	for _, name := range []string{"a", "b", "c"} {
		target := lines(t, func(line string) string {
			mu.Lock()
			defer mu.Unlock()
			if len(order) == 0 || order[len(order)-1] != name {
				order = append(order, name)
			}
			return three(line)
		})
		target.Name = name
		targets = append(targets, target)
	}
	c := testConfig()
	c.Connections, c.Reads, c.ValueSize = 1, 1, "3"
	results, err := Measure(t.Context(), targets, c, Plan{Length: time.Nanosecond, Rounds: 3}) // as if paused throughout
	if err != nil {
		t.Fatal(err)
	}
	mu.Lock() // a server may still be answering the last request
	defer mu.Unlock()
	if want := []string{"a", "b", "c", "b", "a", "b", "c"}; !slices.Equal(order, want) { // c and a have two turns at once
		t.Errorf("%q, want %q", order, want)
	}
	for i, rounds := range results {
		if len(rounds) != 3 || Sum(rounds).Operations < 3 || Sum(rounds).Failed > 0 {
			t.Errorf("%s: %+v", targets[i].Name, rounds)
		}
	}
}

func TestResult(t *testing.T) {
	tally := newTally()
	for i := range 1000 {
		tally.add(int64(time.Millisecond)*int64(1+i/980*999), false)
	}
	tally.add(int64(time.Minute), true)
	tally.fail("ERROR")
	r := newResult(tally, 2*time.Second, time.Second, 2*time.Second)
	if r.Rate != 500 || r.ServerCPU != 2000 || r.OwnCPU != 1000 || r.Failed != 1 || r.Explain() != "ERROR (1 times)" {
		t.Errorf("%+v", r)
	}
	near(t, "p50, µs", r.Latency.P50, 1000, 0.01)
	near(t, "p99, µs", r.Latency.P99, 1e6, 0.01)
	if empty := newResult(newTally(), time.Second, 0, 0); empty.Rate != 0 {
		t.Errorf("%+v", empty)
	}
}

func TestFailuresAreBounded(t *testing.T) {
	tally := newTally()
	for i := range 10 * maxFailures {
		tally.fail(string(rune('a' + i)))
	}
	if len(tally.failures) != maxFailures+1 || tally.failures["others"] != 9*maxFailures {
		t.Errorf("%d kinds", len(tally.failures))
	}
}
