package simulated

import (
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"weensydb"
	"weensydb/internal/testutil"
)

// TestEvictExpiring runs all workloads in a full cluster. Their items have no TTL, so their checks
// fail if one is evicted. Odd seeds have a quota, add a shard, and remove it.
func TestEvictExpiring(t *testing.T) {
	testutil.SoakOnly(t)
	searchEvicting(t, 2, func(w *world) {
		w.setEviction(weensydb.EvictExpiring)
		w.load.sharded = !w.cluster.LeaseReads
		if w.load.sharded {
			w.setQuotas("* 4M\n")
		}
		w.addShard(0)
		w.awaitHealth()
		w.awaitFlood(machineMemory / 2)
		if w.load.sharded {
			w.enableShards()
			w.addShard(1)
			w.disturb(1)
			w.awaitHealth()
			w.awaitFlood(machineMemory)
			w.removeShard(1)
		}
		w.disturb(3)
	})
}

// TestEvictAny writes ten times the memory between faults.
func TestEvictAny(t *testing.T) {
	testutil.SoakOnly(t)
	searchEvicting(t, 1, func(w *world) {
		w.setEviction(weensydb.EvictAny)
		w.load.actions = []action{{"mail", 1, w.load.mail.use}} // the others need their items
		w.addShard(0)
		for i := range 5 {
			w.awaitHealth()
			w.awaitFlood((i + 1) * 2 * machineMemory)
			w.disturb(1)
		}
	})
}

// setQuotas precedes the first machine.
func (w *world) setQuotas(text string) {
	file := filepath.Join(w.t.TempDir(), "quotas")
	err := os.WriteFile(file, []byte(text), 0o600)
	if err == nil {
		w.quotas, err = weensydb.LoadQuotas(file)
	}
	if err != nil {
		w.t.Fatal(err)
	}
}

// setEviction precedes the first machine. It makes the flood cheaper to simulate.
func (w *world) setEviction(policy weensydb.Eviction) {
	w.evict = policy
	w.cluster.LogLimit = machineMemory / 2
	w.cluster.Net.SetWindow(1 << 20)
}

// searchEvicting is search for a scenario whose flood must cause evictions in each run.
func searchEvicting(t *testing.T, few uint64, scenario func(*world)) {
	t.Parallel()
	few = seedCount(few)
	var total counts
	for seed := *firstSeed; seed < *firstSeed+few; seed++ {
		t.Run(fmt.Sprint(seed), func(t *testing.T) { runSeed(t, seed, &total, scenario) })
	}
	t.Logf("%d seeds:%v", few, &total)
	if total.byName["flood: items found missing"] == 0 {
		t.Error("no item was evicted")
	}
}

// A flood is the workload of items that may be evicted. No key is written twice, so one that was
// acknowledged and then missed must never return. Watchers follow a few small items.
type flood struct {
	load *load

	mu      sync.Mutex // guards the rest
	wanted  int        // bytes to write without a pause
	written int
	stored  []string
	missing []string
	missed  []time.Duration // when each of those was found missing
}

var floodValue = strings.Repeat("flood", 10_000)

// awaitFlood returns when so many bytes have been written in all.
func (w *world) awaitFlood(bytes int) {
	f := &w.load.flood
	f.mu.Lock()
	f.wanted = bytes
	f.mu.Unlock()
	w.load.startBurst(0)
	w.await("the flood does not proceed", func() error {
		if f.behind() {
			return fmt.Errorf("fewer than %d bytes are written", bytes)
		}
		return nil
	})
}

func (f *flood) behind() bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.written < f.wanted
}

// start starts a writer on a machine. A write that is refused for lack of memory fails the run.
func (f *flood) start(m *machine, rng *rand.Rand) {
	l := f.load
	l.working.Add(1)
	l.running.Go(func() {
		defer l.working.Add(-1)
		u := newTextUser(l, m)
		defer u.close()
		for m.life.Err() == nil && !l.stopping.Load() {
			err := f.use(u, rng)
			l.report(m.name+"/flood", "flood", err)
			if err != nil || !f.behind() {
				l.rest(rng)
			}
		}
	})
}

func (f *flood) use(u *textUser, rng *rand.Rand) error {
	ttl := 100_000
	if f.load.evict == weensydb.EvictAny {
		ttl = 0
	}
	keys := []string{f.load.unique(watched + "-flood")}
	var requests strings.Builder
	requests.Grow(9 * len(floodValue))
	fmt.Fprintf(&requests, "set %s 0 %d 1\r\n1\r\n", keys[0], ttl)
	for range 8 {
		key := f.load.unique("flood")
		keys = append(keys, key)
		fmt.Fprintf(&requests, "set %s 0 %d %d\r\n%s\r\n", key, ttl, len(floodValue), floodValue)
	}
	requests.WriteString("mn\r\n")
	if _, err := u.ask(requests.String(), "MN"); err != nil {
		return err
	}
	f.mu.Lock()
	f.written += requests.Len()
	f.stored = append(f.stored, keys...)
	recent := pick(rng, f.stored[max(0, len(f.stored)-300):]...)
	missing := f.missing[max(0, len(f.missing)-8):]
	f.mu.Unlock()

	if err := wantMisses(u, missing); err != nil {
		return err
	}
	found, err := u.confirm("mg "+recent+" u\r\n", "HD", "EN")
	if err == nil && !found {
		f.load.counts.add("flood: items found missing", 1)
		f.mu.Lock()
		f.missing = append(f.missing, recent)
		f.missed = append(f.missed, f.load.now())
		f.mu.Unlock()
	}
	return err
}

func wantMisses(u *textUser, keys []string) error {
	requests := ""
	for _, key := range keys {
		requests += "mg " + key + " k q\r\n"
	}
	lines, err := u.ask(requests+"mn\r\n", "MN")
	if len(lines) > 1 {
		return fmt.Errorf("an evicted item has returned: %q", lines[0])
	}
	return err
}
