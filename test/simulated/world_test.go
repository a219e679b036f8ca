package simulated

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"weensydb"
	"weensydb/internal/base/slot"
	"weensydb/internal/cluster"
	"weensydb/internal/cluster/admin"
	"weensydb/internal/testutil/clustertest"
)

// recoveryLimit is how much virtual time a cluster has to become healthy after its last fault.
const recoveryLimit = time.Minute

// A world is one run. Its methods belong to the run's main goroutine.
type world struct {
	*trace
	t       *testing.T
	rng     *rand.Rand // the faults that it draws do not depend on the course of the run
	cluster *clustertest.Cluster
	counts  *counts
	load    *load

	shards   []*shard
	machines []*machine        // that have not left for good
	evict    weensydb.Eviction // if set, a flood fills the memory
	quotas   *weensydb.Quotas  // or nil
	archive  *archiving        // if set, its journal replaces the usual clients
	faults   []fault           // if set, they replace the usual ones
	voters   int               // of each shard
	clocks   clocks
	maxSkew  time.Duration // of a new machine
	syncTime time.Duration
	round    time.Duration // about how long replicating an entry takes

	owners      [slot.Count]uint8         // as noteMoves has last seen them
	movedBefore [slot.Count]time.Duration // a time after each slot's last move, or 0

	life    context.Context // ends with the run
	end     context.CancelFunc
	running sync.WaitGroup // processes and tasks
	tasks   atomic.Int64   // of the operator, in progress
}

// A shard is what the operator knows of one. A cluster without shards is shard 0.
type shard struct {
	id       int
	complete bool // it has three voters with their data, so one may be lost
	leaving  bool
}

func newWorld(t *testing.T, c *clustertest.Cluster, seed uint64, trace *trace, counts *counts) *world {
	trace.began = time.Now()
	w := &world{trace: trace, t: t, rng: rand.New(rand.NewPCG(seed, 2)), cluster: c, counts: counts}
	w.life, w.end = context.WithCancel(context.Background())
	w.load = newLoad(w)
	w.voters = 3
	w.maxSkew = time.Second
	latency := pick(w.rng, 100*time.Microsecond, time.Millisecond, 10*time.Millisecond)
	window := pick(w.rng, 32<<10, 1<<20)
	w.syncTime = pick(w.rng, 500*time.Microsecond, 3*time.Millisecond, 15*time.Millisecond)
	w.round = 3*latency + w.syncTime
	c.LogLimit = pick[int64](w.rng, 8<<10, 32<<10)
	c.LeaseReads = seed%2 == 0
	c.Net.SetLatency(latency)
	c.Net.SetWindow(window)
	w.note("world", "latency %v, TCP window %d, fsync %v, snapshot after %d bytes, lease reads %t",
		latency, window, w.syncTime, c.LogLimit, c.LeaseReads)
	return w
}

func pick[T any](rng *rand.Rand, choices ...T) T { return choices[rng.IntN(len(choices))] }

func upTo(rng *rand.Rand, d time.Duration) time.Duration { return time.Duration(rng.Int64N(int64(d))) }

func fork(rng *rand.Rand) *rand.Rand { return rand.New(rand.NewPCG(rng.Uint64(), 0)) }

// chance reports true once in n times.
func (w *world) chance(n int) bool { return w.rng.IntN(n) == 0 }

// members returns the machines of a shard.
func (w *world) members(s *shard) []*machine {
	return slices.DeleteFunc(slices.Clone(w.machines), func(m *machine) bool { return m.shard != s })
}

// leader returns the machine that leads a shard in the highest term, or nil.
func (w *world) leader(s *shard) (leader *machine) {
	var term uint64
	for _, m := range w.members(s) {
		status := m.status()
		if status.Role == admin.Leader && status.Term > term {
			leader, term = m, status.Term
		}
	}
	return leader
}

// checkShard returns why the machines of a shard are not three ready voters.
func (w *world) checkShard(s *shard) error {
	for _, m := range w.members(s) {
		switch status := m.status(); {
		case m.leaving || s.leaving:
			return fmt.Errorf("%s has not stopped after its removal", m.name)
		case !status.Ready:
			return fmt.Errorf("%s is not ready: %s", m.name, status.Error)
		case !status.Voter || status.Changing:
			return fmt.Errorf("%s is not a voter yet", m.name)
		case status.DiskFull:
			return fmt.Errorf("%s reports a full disk", m.name)
		}
	}
	return nil
}

func (w *world) noteCompleteShards() {
	for _, s := range w.shards {
		if !s.leaving && w.checkShard(s) == nil {
			s.complete = true
		}
	}
}

func (w *world) noteMoves() {
	coordinator := w.leader(w.shards[0])
	if coordinator == nil {
		return
	}
	catalog := coordinator.node().Catalog()
	if catalog == nil || catalog.Owners == w.owners {
		return
	}
	justBefore := w.now() - time.Nanosecond // a fault may follow at the same instant
	for i, owner := range catalog.Owners {
		if owner != w.owners[i] {
			w.movedBefore[i] = justBefore
		}
	}
	w.owners = catalog.Owners
}

// checkBalance returns why the slots are not spread, or a node does not reach all of them.
func (w *world) checkBalance() error {
	coordinator := w.leader(w.shards[0])
	if coordinator == nil {
		return errors.New("shard 0 has no leader")
	}
	if w.moving() {
		return errors.New("slots are moving")
	}
	want := coordinator.node().Catalog()
	for _, m := range w.machines {
		if got := m.node().Catalog(); got == nil || got.Version != want.Version {
			return fmt.Errorf("%s lacks version %d of the catalog", m.name, want.Version)
		}
		shards, _ := m.node().Shards()
		for _, s := range shards {
			if !s.Available || s.State != "active" || s.Slots == 0 {
				return fmt.Errorf("%s sees the shard %+v", m.name, s)
			}
		}
	}
	return nil
}

func (w *world) moving() bool {
	coordinator := w.leader(w.shards[0])
	if coordinator == nil {
		return false
	}
	_, progress := coordinator.node().Shards()
	return progress != nil && progress.Moving
}

func (w *world) checkHealth() (err error) {
	w.supervise()
	w.noteCompleteShards()
	w.noteMoves()
	for _, s := range w.shards {
		err = errors.Join(err, w.checkShard(s))
	}
	switch {
	case err != nil:
		return err
	case w.tasks.Load() > 0:
		return errors.New("a task of the operator has not ended")
	case len(w.shards) > 1:
		return w.checkBalance()
	}
	return nil
}

func (w *world) awaitHealth() { w.await("the cluster is not healthy", w.checkHealth) }

// await ends the run unless check succeeds within recoveryLimit.
func (w *world) await(failure string, check func() error) {
	w.awaitWithin(recoveryLimit, failure, check)
}

func (w *world) awaitWithin(limit time.Duration, failure string, check func() error) {
	began := time.Now()
	for err := check(); err != nil; err = check() {
		if w.t.Failed() {
			w.t.FailNow()
		}
		if time.Since(began) > limit {
			w.t.Fatalf("%s after %v without a fault: %v", failure, limit, err)
		}
		time.Sleep(100 * time.Millisecond)
	}
}

// awaitLastingHealth outwaits nodes that have not yet noticed a fault, which takes up to two election timeouts.
func (w *world) awaitLastingHealth() {
	unhealthy := time.Now()
	w.await("the cluster is not healthy", func() error {
		err := w.checkHealth()
		if err != nil {
			unhealthy = time.Now()
		} else if time.Since(unhealthy) < 2*cluster.DefaultElectionTimeout {
			err = errors.New("it does not stay healthy")
		}
		return err
	})
}

// finish checks the cluster after the last fault.
func (w *world) finish() {
	w.awaitLastingHealth()
	w.note("world", "healthy")
	if w.load.workflow != nil {
		w.load.workflow.finish()
	}
	if w.archive != nil {
		w.archive.finish()
	} else if w.load.workflow == nil {
		w.load.finish()
	}
	w.compareReplicas()
	w.counts.add("virtual seconds", int(w.now().Seconds()))
}

// close ends all goroutines. The bubble reports any that remain.
func (w *world) close() {
	w.note("world", "end")
	w.end()
	w.load.startBurst(0) // to wake the workers
	for _, m := range w.machines {
		m.kill()
	}
	w.running.Wait()
}
