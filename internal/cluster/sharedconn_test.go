package cluster_test

import (
	"fmt"
	"math/rand/v2"
	"sync"
	"testing"
	"time"

	"weensydb/client"
	"weensydb/internal/testutil"
	"weensydb/internal/testutil/clustertest"
	"weensydb/internal/testutil/dbtest"
)

// sharingCallers runs 32 callers of one Client with 10% writes, each on its own key with the tag. Between
// calls, they pause for a random time with the given mean.
func sharingCallers(t *testing.T, db *client.Client, tag string, pause time.Duration) (writes, reads latencies) {
	var mu sync.Mutex
	var running sync.WaitGroup
	for i := range 32 {
		key, random := fmt.Sprintf("{%s}%d", tag, i), rand.New(rand.NewPCG(uint64(i), 0))
		running.Go(func() {
			time.Sleep(time.Duration(random.Int64N(int64(roundTrip))))
			err := db.Set(t.Context(), key, nil)
			for n := 0; n < 15 && err == nil; n++ {
				time.Sleep(time.Duration(random.ExpFloat64() * float64(pause)))
				began, kind := time.Now(), &reads
				if random.IntN(10) == 0 {
					kind = &writes
					err = db.Set(t.Context(), key, nil)
				} else {
					_, err = db.Get(t.Context(), key)
				}
				mu.Lock()
				*kind = append(*kind, float64(time.Since(began))/float64(roundTrip))
				mu.Unlock()
			}
			if err != nil {
				t.Error(err)
			}
		})
	}
	running.Wait()
	return writes, reads
}

// wantMedians checks the round trips of callers in a closed loop, and of callers that arrive at random.
func wantMedians(t *testing.T, place string, m *clustertest.Member, tag string, write, read float64) {
	db := dbtest.Connect(t, client.Config{Addr: m.Config.Memcache[0]})
	for _, pause := range []time.Duration{0, 2 * roundTrip} {
		writes, reads := sharingCallers(t, db, tag, pause)
		w, r := writes.percentile(50), reads.percentile(50)
		t.Logf("%s, pauses of %v: writes %.2f (p90 %.2f), reads %.2f (p90 %.2f)",
			place, pause, w, writes.percentile(90), r, reads.percentile(90))
		if w > write || r > read {
			t.Errorf("want medians of at most %v and %v round trips", write, read)
		}
		if reads.percentile(90) > read {
			t.Error("reads wait behind writes")
		}
	}
}

func separateNodes(c *clustertest.Cluster) {
	c.Net.SetLatency(time.Microsecond)
	c.Net.SetDistance(roundTrip / 2)
	for _, m := range c.Members {
		m.SetSyncTime(0)
	}
	time.Sleep(time.Second) // until no channel counts its leader as near
}

func TestCallersOfOneClientOverlap(t *testing.T) {
	simulate(t, func(t *testing.T, c *clustertest.Cluster) {
		separateNodes(c.Start(3))
		wantMedians(t, "follower", c.Follower(), "k", 2.2, 1.15)
		wantMedians(t, "leader", c.Leader(), "k", 1.15, 1.15)
	})
}

// A node does not witness the reads of another shard, so they need a round there.
func TestCallersOfOneClientOverlapWithShards(t *testing.T) {
	testutil.SoakOnly(t) // see TestCallersOfOneClientOverlap
	simulate(t, func(t *testing.T, c *clustertest.Cluster) {
		separateNodes(c.StartSharded(2, 3))
		tag := c.KeyOn(1, "k")
		wantMedians(t, "follower", c.FollowerOf(1), tag, 2.2, 1.15)
		wantMedians(t, "leader of another shard", c.LeaderOf(0), tag, 2.2, 2.2)
	})
}
