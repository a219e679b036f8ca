package cluster_test

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"math"
	"strings"
	"sync"
	"testing"
	"time"

	"weensydb/client"
	"weensydb/internal/testutil"
	"weensydb/internal/testutil/clustertest"
)

// roundTrip is that between any two nodes. Clients and disks take no time.
const roundTrip = 20 * time.Millisecond

// tripsOf returns how many round trips f takes, to the nearest half.
func tripsOf(f func()) float64 {
	began := time.Now()
	f()
	return math.Round(2*float64(time.Since(began))/float64(roundTrip)) / 2
}

// A requester sends requests on one connection, and returns the first line of the replies that has a prefix.
type requester func(requests, prefix string) string

func newRequester(t *testing.T, m *clustertest.Member) requester {
	conn := connect(t, m.Config.Memcache[0])
	in := bufio.NewScanner(conn)
	return func(requests, prefix string) string {
		io.WriteString(conn, lines(requests))
		for in.Scan() && !strings.HasPrefix(in.Text(), prefix) {
		}
		if !strings.HasPrefix(in.Text(), prefix) {
			t.Errorf("%q got no %s: %v", requests, prefix, in.Err())
		}
		return in.Text()
	}
}

func (r requester) transact(step string, keys []string) {
	requests := "begin\n"
	for _, key := range keys {
		requests += fmt.Sprintf(step, key)
	}
	r(requests+"commit\n", "COMMITTED")
}

// lock returns the request that releases the lock.
func (r requester) lock(name string) string {
	reply := r("lock "+name+" 60000 60000\n", "LOCKED")
	return fmt.Sprintf("unlock %s %s\n", name, strings.Fields(reply)[1])
}

// The manual states these counts, in docs/shards.md and docs/locks.md.
func TestRoundTrips(t *testing.T) {
	testutil.SoakOnly(t) // see TestIndependentClientsWaitForOneRound
	simulate(t, func(t *testing.T, c *clustertest.Cluster) {
		c.StartSharded(3, 3)
		c.Net.SetLatency(time.Microsecond)
		c.Net.SetDistance(roundTrip / 2)
		for _, m := range c.Members {
			m.SetSyncTime(0)
		}
		const write, read = "set %s 0 0 1\n1\n", "mg %s v\n"
		var (
			first, second requester // at the node under test
			db            *client.Client
			atShard1      = newRequester(t, c.LeaderOf(1))
			unusedKeys    = 0
		)
		keysOn := func(shards ...int) (keys []string) {
			unusedKeys++
			for _, id := range shards {
				keys = append(keys, c.KeyOn(id, fmt.Sprint(unusedKeys, "-")))
			}
			return keys
		}
		transaction := func(step string, shards ...int) func() float64 {
			return func() float64 {
				return tripsOf(func() { first.transact(step, keysOn(shards...)) })
			}
		}
		// held counts until shard 1 answers a get that has found its key held. That takes a round itself.
		held := func(step string) func() float64 {
			return func() float64 {
				var running sync.WaitGroup
				defer running.Wait()
				keys := keysOn(1, 2)
				running.Go(func() { first.transact(step, keys) })
				return tripsOf(func() {
					time.Sleep(2 * roundTrip)
					atShard1("get "+keys[0]+"\n", "END")
				}) - 1
			}
		}
		update := func() float64 {
			keys := keysOn(1, 2)
			return tripsOf(func() {
				check(t, db.Update(t.Context(), keys, func(tx *client.Tx) error {
					tx.Set(keys[0], nil)
					return tx.Set(keys[1], nil)
				}))
			})
		}
		// getBetweenTransactions fails if pipelined transactions leave a key no time for other requests.
		getBetweenTransactions := func() float64 {
			var running sync.WaitGroup
			defer running.Wait()
			ctx, stop := context.WithCancel(t.Context())
			defer stop()
			keys := keysOn(1, 2)
			for _, r := range []requester{first, second} {
				running.Go(func() {
					for ctx.Err() == nil {
						r.transact(write, keys)
					}
				})
			}
			time.Sleep(2 * roundTrip)
			return tripsOf(func() { atShard1("get "+keys[0]+"\n", "END") })
		}
		lockAndUnlock := func() float64 {
			return tripsOf(func() { first(first.lock("l"), "UNLOCKED") })
		}
		handover := func() float64 {
			var running sync.WaitGroup
			unlock := first.lock("l")
			running.Go(func() {
				time.Sleep(3 * roundTrip)
				first(unlock, "UNLOCKED")
			})
			var unlockAgain string
			trips := tripsOf(func() { unlockAgain = second.lock("l") })
			running.Wait()
			second(unlockAgain, "UNLOCKED")
			return trips - 3
		}
		// mutexHandover counts from a release to the grant of a Lock that was called just before it.
		mutexHandover := func() (trips float64) {
			mutex := db.Mutex("m")
			holder, err := mutex.Lock(t.Context())
			check(t, err)
			for _, lead := range []time.Duration{3 * roundTrip, roundTrip / 10} {
				var running sync.WaitGroup
				var next *client.Grant
				time.Sleep(roundTrip) // the holder's work
				running.Go(func() { next, err = mutex.Lock(t.Context()) })
				time.Sleep(lead)
				trips = tripsOf(func() {
					check(t, holder.Unlock(t.Context()))
					running.Wait()
				})
				check(t, err)
				holder = next
			}
			check(t, holder.Unlock(t.Context()))
			return trips
		}

		cases := []struct {
			name                string
			count               func() float64
			atLeader, elsewhere float64 // the most round trips, from shard 0's leader and from another node
		}{
			{"write to shards 0 and 1", transaction(write, 0, 1), 3, 4},
			{"write to shards 1 and 2", transaction(write, 1, 2), 3, 4},
			{"write to three shards", transaction(write, 0, 1, 2), 3, 4},
			{"read of three shards", transaction(read, 0, 1, 2), 3, 4},
			{"keys are free after a write", held(write), 3.5, 4},
			{"keys are free after a read", held(read), 2.5, 3},
			{"Update", update, 6, 8},
			{"get between transactions", getBetweenTransactions, 5.5, 6},
			{"lock and unlock", lockAndUnlock, 2, 4},
			{"handover", handover, 1, 2},
			{"handover of a Mutex", mutexHandover, 1, 2},
		}
		for _, m := range []*clustertest.Member{c.LeaderOf(0), c.FollowerOf(0), c.LeaderOf(2)} {
			first, second, db = newRequester(t, m), newRequester(t, m), dialMember(t, m)
			for _, row := range cases {
				want := row.elsewhere
				if m == c.LeaderOf(0) {
					want = row.atLeader
				}
				if got := row.count(); got > want {
					t.Errorf("%s, at a %s of shard %d: %v round trips, want at most %v", row.name, m.Status().Role, m.Shard, got, want)
				}
			}
		}
	})
}
