package shardsim

import (
	"flag"
	"strconv"
	"testing"
	"time"

	"weensydb/internal/storage/store"
	"weensydb/sim"
)

var sized = flag.Int("shards", 3, "of TestSizing")

// TestSizing prints the figures of docs/shards.md with -v -shards N. Clients use one random key,
// or two in a transaction. The capacity is that of the busiest leader, by the messages that it sends and
// receives, relative to the two per request of a single shard.
func TestSizing(t *testing.T) {
	shards, previous := *sized, float64(*sized)
	for _, percent := range []int{0, 1, 10, 100} {
		capacity := capacityOf(t, shards, percent, min(200*shards*shards, 50_000))
		t.Logf("%2d shards, %3d%% transactions: %.2f times one shard", shards, percent, capacity)
		if capacity > previous || percent == 0 && capacity < 0.8*float64(shards) {
			t.Errorf("%d shards with %d%% transactions have the capacity %.2f", shards, percent, capacity)
		}
		previous = capacity
	}
}

func capacityOf(t *testing.T, shards, percent, requests int) (capacity float64) {
	const concurrency = 250
	sent, answered := 0, 0
	var request func(c *client)
	request = func(c *client) {
		get := func() store.Request {
			return store.Request{Op: store.Get, Key: []byte(strconv.Itoa(c.random.Int()))}
		}
		req := get()
		if sent++; sent%100 < percent {
			req = transaction(get(), get())
		}
		c.do(req, func(o *operation) {
			if answered++; o.Status > store.NotFound {
				t.Errorf("status %d", o.Status)
			}
			if sent < requests {
				request(c)
			} else if answered == requests {
				busiest := 0
				for _, g := range c.groups {
					busiest = max(busiest, g.work)
				}
				capacity, c.unsettled = 2*float64(requests)/float64(busiest), ""
			}
		})
	}
	workload := func(c *client) {
		for _, g := range c.groups {
			g.work = 0
		}
		for range concurrency {
			request(c)
		}
	}
	if f := sim.NewWorld(Scenario(Config{Shards: shards, Lesson: Transaction, Calm: time.Minute, workload: workload})).Run(1); f != nil {
		t.Fatal(f)
	}
	return capacity
}
