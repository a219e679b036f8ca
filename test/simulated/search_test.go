// These settings select the cheapest key exchange, X25519. Nodes and admin calls make many handshakes.
//go:debug tlsmlkem=0
//go:debug tlsdemote256ecc=0

package simulated

import (
	"flag"
	"fmt"
	"maps"
	"os"
	"runtime/debug"
	"slices"
	"sync"
	"testing"

	"weensydb/internal/testutil"
	"weensydb/internal/testutil/clustertest"
)

var (
	firstSeed = flag.Uint64("seed", testutil.DefaultSeed(), "the first seed of each search")
	seeds     = flag.Uint64("seeds", 0, "how many seeds each search runs; 0: a few")
	fullTrace = flag.Bool("trace", false, "print the trace as it happens, with all requests; for a single seed")
)

func TestMain(m *testing.M) {
	if os.Getenv("GOGC") == "" {
		debug.SetGCPercent(800)       // a run allocates much, and keeps little
		debug.SetMemoryLimit(1 << 30) // but the disks of an evicting cluster keep much
	}
	m.Run()
}

// TestCluster founds a cluster of three nodes, and injects faults from the start.
func TestCluster(t *testing.T) {
	search(t, 16, "undos of a deposed leader", func(w *world) {
		w.addShard(0)
		if w.chance(3) {
			w.disturb(2)
		}
		w.awaitHealth()
		w.disturb(4)
	})
}

// TestShards injects faults while shards are founded, receive slots and are removed.
func TestShards(t *testing.T) {
	const sample = 3 // it removes a shard, and takes a quarter of the time of seed 1
	searchFrom(t, sample, 8, "faults while slots were moving", func(w *world) {
		w.load.sharded = true
		w.addShard(0)
		w.awaitHealth()
		w.enableShards()
		w.addShard(1)
		if w.chance(2) {
			w.disturb(2)
		}
		w.awaitHealth()
		w.disturb(2)
		if w.chance(8) {
			w.addShard(2)
		}
		if w.chance(3) {
			w.awaitHealth()
			w.removeShard(1)
		}
		w.disturb(2)
	})
}

// search runs a scenario once for each seed, and reports what the runs have reached. The
// default seeds must reach an event that is typical of the scenario.
func search(t *testing.T, few uint64, typical string, scenario func(*world)) {
	searchFrom(t, 1, few, typical, scenario)
}

// searchFrom is search with the first seed of a plain run that selects no seeds.
func searchFrom(t *testing.T, sample, few uint64, typical string, scenario func(*world)) {
	t.Parallel()
	first, count := *firstSeed, seedCount(few)
	if first == 1 && *seeds == 0 && !testutil.Full() {
		first = sample
	}
	var total counts
	for seed := first; seed < first+count; seed++ {
		if !t.Run(fmt.Sprint(seed), func(t *testing.T) { runSeed(t, seed, &total, scenario) }) {
			t.Logf("to find a repeatable failure: test/simulated/replay.sh %s %d", t.Name(), seed)
		}
	}
	t.Logf("%d seeds:%v", count, &total)
	for _, event := range []string{typical, "snapshots received", "lease reads", "items: unknown", "items: refused", "backup: answered", "flush: answered"} {
		if allDefaultSeeds() && total.byName[event] == 0 {
			t.Errorf("the default seeds have no %q", event)
		}
	}
}

// seedCount returns how many seeds a search runs whose default is few. A plain run has an eighth of a long search,
// and up to four seeds of a short one. These cover each shape of cluster that a search chooses by its seed.
func seedCount(few uint64) uint64 {
	switch {
	case *seeds != 0:
		return *seeds
	case testutil.Full():
		return few
	case few >= 8:
		return few / 8
	}
	return min(few, 4)
}

// allDefaultSeeds reports whether the searches run exactly their default seeds, whose events are known.
func allDefaultSeeds() bool { return *firstSeed == 1 && *seeds == 0 && testutil.Full() }

func runSeed(t *testing.T, seed uint64, total *counts, scenario func(*world)) {
	fmt.Println(t.Name()) // a panic in a node prints no log
	trace := &trace{results: map[string]string{}}
	defer func() {
		if t.Failed() {
			t.Logf("trace of seed %d:\n%v", seed, trace)
		}
	}()
	var histories *load
	t.Run("run", func(t *testing.T) { // a failure in the bubble ends only this subtest
		clustertest.SimulateSeed(t, seed, func(t *testing.T, c *clustertest.Cluster) {
			w := newWorld(t, c, seed, trace, total)
			histories = w.load
			defer w.close()
			scenario(w)
			w.finish()
		})
	})
	// The checker's time limit needs real time.
	if err := histories.check(); err != nil {
		t.Error(err)
	}
}

// counts are events by name. They are safe for concurrent use.
type counts struct {
	mu     sync.Mutex
	byName map[string]int
}

func (c *counts) add(name string, n int) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.byName == nil {
		c.byName = map[string]int{}
	}
	c.byName[name] += n
}

func (c *counts) String() (text string) {
	for _, name := range slices.Sorted(maps.Keys(c.byName)) {
		text += fmt.Sprintf("\n%9d %s", c.byName[name], name)
	}
	return text
}

// runSeeds runs a scenario that depends on its seed, once for each seed.
func runSeeds(t *testing.T, few uint64, total *counts, scenario func(w *world, seed uint64)) {
	for i := range seedCount(few) {
		seed := *firstSeed + i
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			runSeed(t, seed, total, func(w *world) { scenario(w, seed) })
		})
	}
	t.Logf("events:%v", total)
}
