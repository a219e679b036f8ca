package raftsim

import (
	"cmp"
	"flag"
	"fmt"
	"math"
	"os"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/anishathalye/porcupine"

	"weensydb/internal/storage/store"
	"weensydb/internal/testutil"
	"weensydb/sim"
	"weensydb/trace"
)

var (
	seed   = flag.Uint64("seed", testutil.DefaultSeed(), "the first seed")
	seeds  = flag.Int("seeds", testutil.Pick(30, 300), "the number of runs, over all shapes")
	traces = flag.String("trace", "", "write the trace of a failure to this file")
)

// shapes are the clusters to begin with, and their share of the runs in percent.
var shapes = []shape{
	{3, 0, 30, 0}, {3, 1, 10, 0}, {3, 2, 5, 0}, {5, 0, 5, 0}, {1, 2, 10, 0}, {1, 0, 5, 0},
	{3, 0, 10, shortLease}, {3, 0, 5, longLease}, {3, 2, 10, longLease}, {5, 0, 5, longLease}, {1, 2, 5, longLease},
}

type shape struct {
	voters, spares, share int
	lease                 time.Duration
}

func (s shape) config() Config { return withLease(stress(s.voters, s.spares), s.lease) }

func stress(voters, spares int) Config {
	return Config{
		Voters: voters, Spares: spares, Stress: true,
		Timeout: 100 * time.Millisecond, Latency: time.Millisecond, Sync: time.Millisecond, Pace: 6 * time.Millisecond, Calm: time.Second,
		Faults: sim.Model{Even: true, Loss: 0.15, Repeat: 0.1, Delay: 60 * time.Millisecond, Drift: maxDrift / 100.0, Crashes: 4, Pauses: 2, Cuts: 3, Clogs: 1},
	}
}

func TestSearch(t *testing.T) {
	var mu sync.Mutex
	covered, ran := map[string]int{}, 0
	for _, shape := range shapes {
		t.Run(fmt.Sprintf("%d+%d,lease=%v", shape.voters, shape.spares, shape.lease), func(t *testing.T) {
			ran++
			c := shape.config()
			c.observe = func(r *run) {
				countResults(r)
				mu.Lock()
				defer mu.Unlock()
				for what := range r.counts {
					covered[what]++
				}
			}
			s := Scenario(c)
			r := sim.Search{Scenario: s, First: *seed, Runs: *seeds * shape.share / 100}.Run(t.Context())
			t.Logf("%d runs from seed %d, %d steps, %v", r.Runs, *seed, r.Steps, r.Took)
			if r.First == nil {
				return
			}
			t.Error(r.First)
			if *traces != "" {
				f, err := os.Create(*traces)
				if err != nil {
					t.Fatal(err)
				}
				defer f.Close()
				if err := trace.WriteText(f, r.First.Trace(s)); err != nil {
					t.Error(err)
				}
			}
		})
	}
	t.Log("runs that covered each event:", covered)
	if t.Failed() || ran < len(shapes) || *seeds < 300 || *seed != 1 && *seeds < 3000 { // a small sample may miss a rare event
		return
	}
	for _, what := range []string{
		"crash", "unsynced write lost", "outcome unknown", "rebuild", "transfer", "transfer failed", "graceful restart",
		"undo",
		"snapshot installed", "snapshot ahead of its entry", "snapshot discarded", "snapshot failed",
		"joined", "removed", "disk replaced", "from 1 to 3 voters", "from 3 to 1 voters", "from 3 to 3 voters", "from 3 to 5 voters",
		"digests compared", "clock reset", "waiter served", "expiry", "lease ended", "flush", "prepared commit", "disk full",
		"routed answer", "read witnessed", "read under a lease", "window sent again", "no leader", "routed outcome unknown",
	} {
		if covered[what] == 0 {
			t.Errorf("no run covered %q", what)
		}
	}
}

// countResults adds what the history of a run has covered.
func countResults(r *run) {
	for _, o := range r.history.effective() {
		switch {
		case o.status == store.NoDisk:
			r.count("disk full")
		case o.timed != 0:
			r.count("lease ended")
		case o.kind == store.Flush:
			r.count("flush")
		case o.kind == store.Commit && o.wrote:
			r.count("prepared commit")
		case len(o.steps) > 0 && o.steps[0].item.expired(r.history.cursor.Clock):
			r.count("expiry")
		}
	}
}

// The last voter may forget that the joint configuration has ended, after the others have acted on it.
func TestLeaderCrashesWhileTheClusterShrinks(t *testing.T) {
	const removeAt = 250 * time.Millisecond
	c, leader := stress(3, 0), 0
	c.Faults, c.Calm, c.commands = sim.Model{}, removeAt+20*time.Millisecond, []sim.Command{}
	c.observe = func(r *run) { leader = slices.IndexFunc(r.nodes, func(n *node) bool { return n.serving }) }
	for seed := range testutil.Pick[uint64](1, 4) {
		sim.NewWorld(Scenario(c)).Run(seed)
		shrinking := c
		name := Scenario(c).Nodes[leader]
		shrinking.commands, shrinking.observe = []sim.Command{{After: removeAt, Node: name, Do: removeMember{leader + 1}}}, nil
		w := sim.NewWorld(Scenario(shrinking))
		for after := time.Duration(0); after < 12*time.Millisecond; after += time.Millisecond / 2 {
			crash := sim.Fault{Do: sim.Crash, From: string(name), At: removeAt + after, For: 5 * time.Millisecond}
			if f := w.Replay(seed, sim.Script{crash}, nil); f != nil {
				t.Fatal(f)
			}
		}
	}
}

func (n *node) readFirst() *op { return onItems(n.step(store.Get, 0)) }

// wantCaught wants some run of a mutant to violate the invariant c.only. Such runs can be rare, so the search starts at
// catchingSeed, which is known to do so. An outdated one only costs time; TEST_FULL=1 go test -v prints the new seed.
func wantCaught(t *testing.T, mutant string, catchingSeed uint64, c Config) {
	mutants.Run(t, mutant, func() {
		w := sim.NewWorld(Scenario(c))
		for run := range uint64(2000) {
			if f := w.Run(catchingSeed + run); f != nil && f.Invariant == c.only {
				t.Logf("seed %d: %s", catchingSeed+run, f.Reason)
				return
			}
		}
		t.Error("no run noticed")
	})
}

func TestMutants(t *testing.T) {
	testutil.SoakOnly(t)
	for _, m := range []struct {
		name, invariant string
		catchingSeed    uint64
		workload        []requestKind
	}{
		{"item IDs from the snapshot", UniqueIDs, 1, nil},
		{"Raft index as position", NoStop, 1, nil},
		{"result waits for the previous round", Linearizable, 1, nil},
		{"no ReadIndex", Linearizable, 194, []requestKind{(*node).cache}},
		{"no entry for IDs and expiries", NoRevival, 34, []requestKind{(*node).cache}},
		{"no entry for IDs and expiries", UniqueIDs, 1, []requestKind{(*node).discard}},
		{"leader serves at once", NoStop, 3, nil},
		{"leader serves at once", FullLeases, 9, []requestKind{(*node).locking}},
		{"deposed leader completes its rounds", Linearizable, 1, nil},
		{"no undo", EqualDigests, 1, nil},
		{"no rebuild", EqualDigests, 29, nil},
		{"undo of committed entries", EqualDigests, 1, nil},
		{"transfer without draining", CleanHandoff, 6, nil},
		{"uncommitted read", Linearizable, 6, []requestKind{(*node).write}},
		{"ReadIndex completes earlier entries", Linearizable, 145, nil},
	} {
		t.Run(m.name+"/"+m.invariant, func(t *testing.T) {
			c := stress(3, 0)
			c.only, c.workload = m.invariant, m.workload
			if m.name == "uncommitted read" {
				c.routedWorkload = []requestKind{(*node).readFirst}
			}
			wantCaught(t, m.name, m.catchingSeed, c)
		})
	}
}

func TestRoutingMutants(t *testing.T) {
	testutil.SoakOnly(t)
	for _, m := range []struct {
		name, invariant string
		catchingSeed    uint64
	}{
		{"overlapping windows", InOrder, 1},
		{"answer before its round", Linearizable, 1},
		{"witness in a later term", Linearizable, 105},
		{"channel lease ignored", NoLateWrites, 509},
		{"channel lease checked only on arrival", NoLateWrites, 23},
		{"sender gives up at once", NoLateWrites, 39},
		{"mark raised when a window ends", AtMostOnce, 607},
		{"channel executes after its end", AtMostOnce, 281},
		{"answer logged before its round", Linearizable, 596},
		{"channel settled before its end", AtMostOnce, 21},
		{"missing mark counts as zero", AtMostOnce, 102},
		{"waiter below the mark sent again", AtMostOnce, 102},
		{"write sent after its client left", TrueRefusals, 1},
		{"unsettled window refused", TrueRefusals, 4},
		{"goodbye before the answers", AtMostOnce, 38},
	} {
		t.Run(m.name+"/"+m.invariant, func(t *testing.T) {
			t.Parallel()
			c := stress(3, 0)
			c.only = m.invariant
			if m.name == "witness in a later term" {
				c.workload, c.routedWorkload = []requestKind{(*node).read}, []requestKind{(*node).readFirst}
			}
			wantCaught(t, m.name, m.catchingSeed, c)
		})
	}
}

// A seed, and the script that it gave, repeat every event.
func TestSeedsRepeat(t *testing.T) {
	testutil.SoakOnly(t)
	var last string
	for i, shape := range shapes {
		c := shape.config()
		c.observe = func(r *run) {
			var b strings.Builder
			fmt.Fprintln(&b, r.world.Tally(), r.world.Now(), r.counts, r.digests)
			for _, o := range r.history.ops {
				fmt.Fprintln(&b, o.steps, o.number, o.position, o.called, o.returned, o.replied)
			}
			for _, p := range r.packets {
				m := p.message
				fmt.Fprintln(&b, p.from, int(m.GetType()), m.GetTo(), m.GetTerm(), m.GetIndex(), len(m.GetEntries()))
			}
			last = b.String()
		}
		w, seed := sim.NewWorld(Scenario(c)), *seed+uint64(i)
		w.Run(seed)
		first, script := last, slices.Clone(w.Script())
		if w.Run(seed); last != first {
			t.Errorf("%v: seed %d gives two different runs", shape, seed)
		}
		if w.Replay(seed, script, nil); last != first {
			t.Errorf("%v: the script of seed %d gives a different run", shape, seed)
		}
		if w.Run(seed + 1); last == first {
			t.Errorf("%v: seeds %d and %d give the same run", shape, seed, seed+1)
		}
	}
}

// linearizable asks Porcupine, which searches for an order by itself.
func linearizable(h *history) bool {
	var ops []porcupine.Operation
	for _, o := range h.effective() {
		ops = append(ops, porcupine.Operation{Input: o, Call: o.called, Return: cmp.Or(o.returned, math.MaxInt64)})
	}
	return porcupine.CheckOperations(porcupine.Model{
		Init: func() any { return model{} },
		Step: func(state, input, _ any) (bool, any) {
			next, v := state.(model).apply(input.(*op))
			return v == nil, next
		},
	}, ops)
}

// porcupineRejects reports whether Porcupine rejects a history. It makes a few runs, and up to maxRuns to find one.
func porcupineRejects(t *testing.T, maxRuns uint64) (rejected bool) {
	var exact, searched bool
	c := stress(3, 0)
	c.observe = func(r *run) { exact, searched = r.history.check() == nil, linearizable(&r.history) }
	w := sim.NewWorld(Scenario(c))
	for run := uint64(0); run < testutil.Pick[uint64](5, 20) || !rejected && run < maxRuns; run++ {
		w.Run(*seed + run)
		if exact && !searched {
			t.Errorf("only Porcupine rejects seed %d", *seed+run)
		}
		rejected = rejected || !searched
	}
	return rejected
}

func TestPorcupineAgrees(t *testing.T) {
	if porcupineRejects(t, 0) {
		t.Error("Porcupine rejects a history")
	}
}

func TestPorcupineCatches(t *testing.T) {
	mutants.Run(t, "deposed leader completes its rounds", func() {
		if !porcupineRejects(t, 2000) {
			t.Error("Porcupine rejects no history")
		}
	})
}
