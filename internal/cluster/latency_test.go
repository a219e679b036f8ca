package cluster_test

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"testing"
	"time"

	"weensydb/internal/testutil"
	"weensydb/internal/testutil/clustertest"
)

// latencies are in round trips.
type latencies []float64

func (l latencies) percentile(p int) float64 { return slices.Sorted(slices.Values(l))[len(l)*p/100] }

// independentClients runs clients that pause for a random time, and each write their own key or read it.
func independentClients(t *testing.T, m *clustertest.Member, clients int) (writes, reads latencies) {
	var mu sync.Mutex
	var running sync.WaitGroup
	for i := range clients {
		ask, random := newRequester(t, m), rand.New(rand.NewPCG(uint64(i), 0))
		running.Go(func() {
			for n := range 6 {
				time.Sleep(time.Duration(random.Int64N(int64(2 * roundTrip))))
				began, kind := time.Now(), &reads
				if n == 0 || random.IntN(10) == 0 {
					kind = &writes
					ask(fmt.Sprintf("set k%d 0 0 1\n1\n", i), "STORED")
				} else {
					ask(fmt.Sprintf("mg k%d v\n", i), "1")
				}
				mu.Lock()
				*kind = append(*kind, float64(time.Since(began))/float64(roundTrip))
				mu.Unlock()
			}
		})
	}
	running.Wait()
	return writes, reads
}

// The time is virtual, so these are counts of round trips, not measurements of speed.
func TestIndependentClientsWaitForOneRound(t *testing.T) {
	for _, leases := range []bool{false, true} {
		t.Run(fmt.Sprint("leases=", leases), func(t *testing.T) {
			simulate(t, func(t *testing.T, c *clustertest.Cluster) {
				c.LeaseReads = leases
				c.Start(3)
				c.Net.SetLatency(time.Microsecond)
				c.Net.SetDistance(roundTrip / 2)
				for _, m := range c.Members {
					m.SetSyncTime(0)
				}
				leader, leaderRead := c.Leader(), 1.1
				if leases {
					leaderRead = 0.01
					testutil.Eventually(t, "the leader has a lease", func() bool { return leader.Status().Lease })
				}
				for _, want := range []struct {
					place       string
					member      *clustertest.Member
					clients     int
					write, read float64
				}{
					{"leader", leader, 8, 1.1, leaderRead},
					{"leader", leader, 150, 1.1, leaderRead}, // more than the rounds that may be in flight
					{"follower", c.Follower(), 32, 2.1, 1.01},
				} {
					writes, reads := independentClients(t, want.member, want.clients)
					if w, r := writes.percentile(99), reads.percentile(99); w > want.write || r > want.read {
						t.Errorf("%d clients at the %s: p99 is %.2f round trips for writes and %.2f for reads, want at most %v and %v",
							want.clients, want.place, w, r, want.write, want.read)
					}
				}
				if served := leader.Status().LeaseReads; (served > 0) != leases {
					t.Errorf("the leader counts %d lease reads", served)
				}
			})
		})
	}
}

// Rounds that started at once would split these clients into groups that each wait for two fsyncs.
func TestClientsInLockstepShareAnFsync(t *testing.T) {
	simulate(t, func(t *testing.T, c *clustertest.Cluster) {
		const fsync, clients, requests = 10 * time.Millisecond, 8, 30
		leader := c.Start(3).Leader()
		c.Net.SetLatency(100 * time.Microsecond)
		for _, m := range c.Members {
			m.SetExactSyncTime(fsync)
		}
		// Group commit must first learn how long an fsync takes, or it waits too briefly and then backs off.
		warmUp := newRequester(t, leader)
		for range 20 {
			warmUp("set k 0 0 1\n1\n", "STORED")
		}
		before := leader.Status().Rounds
		var running sync.WaitGroup
		for range clients {
			ask := newRequester(t, leader)
			running.Go(func() {
				for range requests {
					ask("set k 0 0 1\n1\n", "STORED")
				}
			})
		}
		running.Wait()
		if rounds := leader.Status().Rounds - before; rounds > 2*requests {
			t.Errorf("%d clients need %d rounds for %d writes each", clients, rounds, requests)
		}
	})
}

func TestRoundTripExcludesFsyncAndClockSkew(t *testing.T) {
	simulate(t, func(t *testing.T, c *clustertest.Cluster) {
		c.Net.SetLatency(time.Microsecond)
		c.Net.SetDistance(roundTrip / 2)
		for i, m := range c.Start(3).Members {
			m.SetExactSyncTime(5 * roundTrip)
			m.SetSkew(time.Duration(i) * roundTrip)
		}
		ask := newRequester(t, c.Follower())
		for began := time.Now(); time.Since(began) < 5*c.ElectionTimeout; {
			ask("set k 0 0 1\n1\n", "STORED")
		}
		for _, m := range c.Members {
			byPeer := m.RoundTrips()
			if len(byPeer) != 2 {
				t.Errorf("%s has measured %d peers", m.Peer, len(byPeer))
			}
			for id, d := range byPeer {
				var samples uint64
				for _, n := range d.Counts {
					samples += n
				}
				mean := time.Duration(d.Micros/max(1, samples)) * time.Microsecond
				if samples < 10 || (mean-roundTrip).Abs() > roundTrip/20 {
					t.Errorf("%s to node %d: %d samples, mean %v, want %v", m.Peer, id, samples, mean, roundTrip)
				}
			}
		}
	})
}
