package clustertest

import (
	"fmt"
	"math/rand/v2"
	"runtime"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"weensydb/internal/cluster"
	"weensydb/internal/testutil"
	"weensydb/internal/testutil/simnet"
)

// A Simulation is what the Clusters of one bubble share.
type Simulation struct {
	Net      *simnet.Network
	LogLimit int64 // of Members that start later; see storage.Options

	rng        *rand.Rand
	background sync.WaitGroup // killed nodes that still have goroutines
}

// Simulate runs a test in a testing/synctest bubble, with an empty Cluster on a simulated network.
// Time is virtual, so the load of the machine causes no election and no timeout. Package client,
// admin.Client and network.Default reach the Members. The test must not wait for a real socket or
// process, nor call t.Run or t.Parallel.
func Simulate(t *testing.T, test func(t *testing.T, c *Cluster)) {
	t.Helper()
	SimulateSeed(t, testutil.DefaultSeed(), test)
}

// SimulateSeed is Simulate with the seed of the delays and of the disks' losses.
func SimulateSeed(t *testing.T, seed uint64, test func(t *testing.T, c *Cluster)) {
	t.Helper()
	w := startWatchdog(t.Name())
	defer w.stop()
	synctest.Test(t, func(t *testing.T) {
		s := &Simulation{Net: simnet.New(seed), rng: rand.New(rand.NewPCG(seed, 1))}
		ended := make(chan struct{})
		go w.feed(ended)
		t.Cleanup(func() {
			s.background.Wait()
			s.Net.KillClients()
			close(ended)
			time.Sleep(time.Minute) // for goroutines that end after a timeout; time stops with this one
			s.Net.Close()
		})
		test(t, s.NewCluster(t))
	})
}

// NewCluster returns another empty Cluster, with its own key and the default election timeout.
func (s *Simulation) NewCluster(t testing.TB) *Cluster {
	t.Helper()
	c := New(t, nil)
	c.Simulation = s
	c.ElectionTimeout = cluster.DefaultElectionTimeout
	return c
}

// A watchdog ends the program if a bubble hangs, which package synctest does not report while a
// goroutine waits for a mutex or a socket, or while a node has timers.
type watchdog struct {
	name    string
	seconds atomic.Int64 // of virtual time
	stopped chan struct{}
}

// Limits of a watchdog. It looks seldom, because that changes the order of goroutines in a replay.
const (
	watchInterval  = 20 * time.Second
	maxStandstill  = int(testutil.Timeout / watchInterval) // intervals in which no virtual second passes
	maxVirtualTime = 1800                                  // seconds
)

// startWatchdog must be called outside the bubble.
func startWatchdog(name string) *watchdog {
	w := &watchdog{name: name, stopped: make(chan struct{})}
	go func() {
		last, standstill := int64(0), 0
		limit := maxStandstill * testutil.Size(1, 1, 5) // a second of 64 shards can take minutes
		for ; standstill < limit; standstill++ {
			select {
			case <-w.stopped:
				return
			case <-time.After(watchInterval):
			}
			if now := w.seconds.Load(); now != last {
				last, standstill = now, 0
			}
		}
		w.abort("virtual time stands still")
	}()
	return w
}

// feed runs inside the bubble.
func (w *watchdog) feed(ended <-chan struct{}) {
	for w.seconds.Add(1) < maxVirtualTime {
		select {
		case <-ended:
			return
		case <-time.After(time.Second):
		}
	}
	w.abort("the test does not end")
}

func (w *watchdog) abort(why string) {
	stacks := make([]byte, 16<<20)
	stacks = stacks[:runtime.Stack(stacks, true)]
	panic(fmt.Sprintf("%s: %s, after %d virtual seconds\n\n%s", w.name, why, w.seconds.Load(), stacks))
}

func (w *watchdog) stop() { close(w.stopped) }
