package simulated

import (
	"flag"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"weensydb/internal/cluster/admin"
	"weensydb/internal/testutil"
)

var shardCount = flag.Int("shards", 4, "the size of the cluster in TestManyShards, at least 4")

func TestManyShards(t *testing.T) {
	testutil.SoakOnly(t)
	runFleet(t, "founding", slices.Repeat([]int{3}, *shardCount), func(f *fleet) {
		// No list can have all nodes of a large cluster, but together they lead the command to all.
		all := f.addresses()
		for i, m := range f.Members {
			later := slices.Concat(all[max(i, 3):], all[3:max(i, 3)])
			m.Join = slices.Concat(all[:3], later)[:min(len(all), admin.MaxSeeds)]
		}
		f.launch(f.Members...)
		f.wantFewDials("waiting for a cluster", 12)

		began := time.Now()
		if status := f.create(); len(status.Shards) != *shardCount {
			f.t.Fatalf("the cluster has %d shards", len(status.Shards))
		}
		f.t.Logf("founded after %v", time.Since(began))
		f.wantFewDials("idle", 1)

		const keys = 521
		var get strings.Builder
		for i := range keys {
			fmt.Fprint(&get, " many", i)
		}
		last := f.Members[len(f.Members)-1]
		const roundTrip = 10 * time.Millisecond
		f.Net.SetDistance(roundTrip / 2)
		for _, size := range []int{100, 2000} {
			f.fill(last, "many", keys, size)
			began = time.Now()
			f.ask(last, "get"+get.String()+"\n", "VALUE", keys)
			trips := int(time.Since(began) / roundTrip)
			f.t.Logf("a get of %d values of %d bytes takes %d round trips", keys, size, trips)
			if trips > 10 {
				f.t.Error("want at most 10, whatever the number of shards")
			}
		}
	})
}

// wantFewDials limits the connections that the average node opens in a second, whatever the size of the cluster.
func (f *fleet) wantFewDials(state string, limit float64) {
	f.t.Helper()
	const seconds = 2
	before := f.Net.Dials()
	time.Sleep(seconds * time.Second)
	rate := float64(f.Net.Dials()-before) / seconds / float64(len(f.Members))
	f.t.Logf("%s: %.1f dials per node and second", state, rate)
	if rate > limit {
		f.t.Fatalf("want at most %v", limit)
	}
}
