package shardsim

import (
	"fmt"
	"maps"
	"sync"
	"testing"

	"weensydb/internal/storage/store"
	"weensydb/internal/testutil"
	"weensydb/sim"
)

// marker is a key in the slot of a client's register. It is stored once, before the flush is requested.
func marker(c *client) []byte { return []byte("{" + registers[c.number] + "}marker") }

// flushLater is a workload in which client 0 schedules one flush while slots move. Each client reads its marker,
// and then writes a new key in the same slot. If the marker was gone, the flush precedes that write.
func flushLater(c *client) {
	stored := fmt.Sprint("marker ", c.number)
	switch {
	case c.counts[stored] == 0:
		c.do(store.Request{Op: store.Set, Key: marker(c)}, func(o *operation) {
			if o.Status == store.OK {
				c.counts[stored]++
				c.counts["markers"]++
			}
			c.next()
		})
	case c.number == 0 && c.counts["markers"] == len(c.clients) && c.counts["flush"] == 0:
		due := c.groups[0].term.Present() + c.about(wait/2).Milliseconds()
		c.counts["flush"]++
		c.record(store.Request{Op: store.Flush, Expiry: due})
	default:
		value := c.value()
		c.do(store.Request{Op: store.Get, Key: marker(c)}, func(o *operation) {
			key := append(marker(c), value...)
			if o.Status != store.NotFound {
				key = []byte(registers[c.number])
			}
			c.record(store.Request{Op: store.Set, Key: key, Value: value})
		})
	}
}

// checkFlush checks that the flush has removed the markers, and no write that followed it.
func checkFlush(r *run) error {
	if r.unsettled != "" { // the shards may not have applied everything yet
		return nil
	}
	items := map[string]string{}
	for _, s := range r.groups[0].catalog.Serving() {
		maps.Copy(items, r.groups[s.ID].term.items())
	}
	for _, o := range r.history {
		key := string(o.Key)
		_, exists := items[key]
		switch {
		case o.Status != store.OK:
		case o.Op == store.Set && key != registers[o.client] && !exists:
			return fmt.Errorf("%s was written after the flush, and is gone", key)
		case o.Op == store.Flush:
			r.counts["acknowledged"]++
			for _, c := range r.clients {
				if _, exists := items[string(marker(c))]; exists {
					return fmt.Errorf("%s has survived the flush", marker(c))
				}
			}
		}
	}
	return nil
}

// TestDelayedFlush also checks that every watcher is right, unless it was told to list again.
func TestDelayedFlush(t *testing.T) {
	testutil.SoakOnly(t)
	var mu sync.Mutex
	covered := map[string]int{}
	c := stress()
	c.workload, c.skew = flushLater, wait/8
	c.judge = func(r *run) error {
		err := checkFlush(r)
		mu.Lock()
		defer mu.Unlock()
		covered["acknowledged"] += r.counts["acknowledged"]
		covered["compacted"] += r.counts["watch compacted"]
		return err
	}
	if r := (sim.Search{Scenario: Scenario(c), First: *seed, Runs: *seeds}).Run(t.Context()); r.First != nil {
		t.Fatal(r.First)
	}
	t.Log(covered)
	if *seeds >= 100 && (covered["acknowledged"] < *seeds/4 || covered["compacted"] > covered["acknowledged"]) {
		t.Errorf("too few flushes, or too many watchers that had to list again: %v", covered)
	}
}
