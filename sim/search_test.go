package sim

import (
	"context"
	"flag"
	"runtime"
	"slices"
	"strings"
	"testing"
	"time"

	"weensydb/internal/testutil"
)

var (
	seed = flag.Uint64("seed", testutil.DefaultSeed(), "the first seed of a search")
	runs = flag.Int("runs", 2000, "how many runs a search has")
)

// everything is what counting has to bear.
var everything = Model{
	Loss: 0.3, Repeat: 0.3, Delay: 40 * time.Millisecond, Drift: 0.3, Crashes: 3, Pauses: 2, Cuts: 2, Clogs: 2,
}

// TestSearch: a sound protocol survives everything, and each flaw is found; its
// faults are all needed, and give the same failure again, also as text.
func TestSearch(t *testing.T) {
	for f := sound; f < flaws; f++ {
		s := counting(f, everything)
		r := Search{Scenario: s, First: *seed, Runs: *runs, States: true}.Run(t.Context())
		t.Logf("flaw %d: %d runs from seed %d, %d steps, %d states, %v", f, r.Runs, *seed, r.Steps, r.States, r.Took)
		if f == sound {
			if r.First != nil || r.Runs != *runs {
				t.Errorf("%d runs, %v", r.Runs, r.First)
			}
			continue
		}
		if r.First == nil {
			t.Errorf("flaw %d: not found", f)
			continue
		}
		t.Logf("%.300s", r.First)
		for i, fault := range r.First.Script {
			fewer := *r.First
			fewer.Script = slices.Delete(slices.Clone(fewer.Script), i, i+1)
			if still, err := s.Replay(fewer.Error()); err != nil || still != nil && still.Invariant == fewer.Invariant {
				t.Errorf("flaw %d: the fault %q is not needed (%v)", f, fault, err)
			}
		}
		again, err := s.Replay(r.First.Error())
		if err != nil || again == nil || again.Reason != r.First.Reason || again.Steps != r.First.Steps {
			t.Errorf("flaw %d: %v, then %v, %v", f, r.First, again, err)
		}
	}
}

// TestSearchRepeats: what is found first does not depend on how many search.
func TestSearchRepeats(t *testing.T) {
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(0))
	found := map[string]bool{}
	for _, procs := range []int{1, 2, 5} {
		runtime.GOMAXPROCS(procs)
		r := Search{Scenario: counting(lazy, everything), First: *seed, Runs: *runs}.Run(t.Context())
		found[r.First.Error()] = true
	}
	if len(found) != 1 {
		t.Error(found)
	}
}

// TestSearchCounts: on demand it goes on after a failure, says how far it is, and
// ends with its context.
func TestSearchCounts(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	search := Search{Scenario: counting(gullible, everything), Runs: 1 << 40, Count: true}
	search.Progress = func(r Result) {
		if r.Failures >= 10 {
			cancel()
		}
	}
	if r := search.Run(ctx); r.Failures < 10 || r.First == nil || r.Runs < r.Failures {
		t.Errorf("%+v", r)
	}
}

// TestExpect: a red scenario has to be red, and for its reason.
func TestExpect(t *testing.T) {
	for _, c := range []struct {
		flaw   flaw
		expect string
		err    string
	}{
		{sound, "", ""},
		{sound, "each once", "held in all"},
		{gullible, "each once", ""},
		{gullible, "", "does not hold"},
		{gullible, "totals grow", "does not hold"},
	} {
		s := counting(c.flaw, Model{Repeat: 1, Delay: time.Millisecond})
		s.Expect = c.expect
		err := Search{Scenario: s, First: *seed, Runs: 200}.Run(t.Context()).Err(s)
		if (err == nil) != (c.err == "") || err != nil && !strings.Contains(err.Error(), c.err) {
			t.Errorf("flaw %d, expected %q: %v", c.flaw, c.expect, err)
		}
	}
}

// TestSketch counts to a part in a hundred.
func TestSketch(t *testing.T) {
	s := new(sketch)
	for i := range uint64(1_000_000) {
		s.add(mix(i/2, 1)) // each twice
	}
	if n := s.count(); n < 495_000 || n > 505_000 {
		t.Errorf("%d of 500000", n)
	}
}
