// Package shardsim runs the production cores of package shard, with real Tables, in the deterministic
// world of package sim. Tests search it for failures, and the laboratory shows it.
//
// One machine stands for a whole Raft group, and another for all clients with their nodes. The simulation
// of the cluster covers Raft and the channels, so here they are reduced to their guarantees. A round takes
// time, a change of leader may lose the open round, and a deposed leader runs on without completing any.
//
//	go test ./internal/lab/shardsim -run 'TestSearch$' -seeds 100000 -seed 1 -args -trace FILE
package shardsim

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"time"

	"weensydb/internal/cluster/shard"
	"weensydb/machine"
	"weensydb/sim"
)

// Config describes a simulated cluster. It begins with one shard, and grows at once.
type Config struct {
	Shards int
	Lesson Lesson
	Calm   time.Duration // when the faults and the requests end
	Faults sim.Model

	// For tests.
	skew     time.Duration    // between the clocks of neighboring shards
	workload func(*client)    // if set, in place of the usual requests
	judge    func(*run) error // checks the history at the end, from any goroutine
}

// A Lesson selects what the clients do.
type Lesson int

// The lessons. Only Stress is random; the others describe their steps for a trace.
const (
	Stress      Lesson = iota // all kinds of requests, backups, changes of leader, and shards that come and go
	Move                      // transfers between accounts while shard 1 joins
	Transaction               // the same, when all shards have joined
)

// The invariants.
const (
	Linearizable = "histories are linearizable"
	Conserved    = "every read and backup has the right total"
	InOrder      = "a connection's requests for a key execute in order"
	AtMostOnce   = "a request with an ID executes once"
	WatchAgrees  = "a watch reproduces the database"
	Settled      = "no promise, hold or move outlives the faults"
)

const (
	wait      = 200 * time.Millisecond // shard.Config.Wait
	roundTime = time.Millisecond
	resend    = 25 * time.Millisecond // after which a channel counts as lost
)

// A run is the state of one simulation.
type run struct {
	Config
	world   *sim.World
	random  *rand.Rand
	hosts   []*host // the shards, and last the clients
	groups  []*group
	current *host    // that is taking a step
	packets []func() // the content of each message, which carries its index
	counts  map[string]int

	clients  []*client
	watchers []*watcher
	history  []operation
	instant  int64 // orders the calls and returns of history
	backups  []map[int]map[string]string
	filled   bool // the accounts exist, unless there was a flush

	violations map[string]error
	unsettled  string // what keeps the run from ending
}

// Scenario returns the world of a sharded cluster.
func Scenario(c Config) *sim.Scenario {
	s := &sim.Scenario{Title: fmt.Sprintf("%d shards", c.Shards), Faults: c.Faults, Calm: c.Calm, End: c.Calm + 20*wait}
	for i := range c.Shards {
		s.Nodes = append(s.Nodes, machine.NodeID(strconv.Itoa(i)))
	}
	s.Nodes = append(s.Nodes, "client")
	s.Instance = func(w *sim.World, seed uint64) (*sim.Scenario, func()) {
		r, one := newRun(c, w, seed), *s
		one.New = func(name machine.NodeID) machine.Machine { return r.hosts[slices.Index(s.Nodes, name)] }
		one.Invariants, one.Done = r.invariants(), func(*sim.World) bool { return r.unsettled == "" }
		return &one, r.release
	}
	return s
}

func newRun(c Config, w *sim.World, seed uint64) *run {
	r := &run{Config: c, world: w, random: rand.New(rand.NewPCG(seed, 2)), counts: map[string]int{}, violations: map[string]error{}, unsettled: "the clients are running"}
	for i, name := range w.Nodes() {
		h := &host{run: r, name: name}
		if r.hosts = append(r.hosts, h); i < c.Shards {
			h.group = &group{host: h, shard: i, id: uint64(i + 1), nextID: 1}
			r.groups = append(r.groups, h.group)
		}
	}
	r.front().after(0, r.startClients)
	return r
}

func (r *run) front() *host { return r.hosts[r.Shards] }

func (r *run) calm() bool { return r.world.Now() >= r.Calm }

// chance is true once in so many calls under Stress, until the faults end.
func (r *run) chance(in int) bool { return r.Lesson == Stress && !r.calm() && r.random.IntN(in) == 0 }

// about returns a duration around d under Stress, and otherwise d.
func (r *run) about(d time.Duration) time.Duration {
	if r.Lesson != Stress {
		return d
	}
	return d/4 + time.Duration(r.random.Int64N(int64(d*3/2))).Truncate(time.Microsecond)
}

// slowdown spaces out the requests and the polls of a lesson, which keeps its trace short.
func (r *run) slowdown() time.Duration {
	if r.workload != nil && r.Lesson != Stress {
		return 25 // the wait of a real cluster
	}
	if r.Lesson == Stress {
		return 1
	}
	return 4
}

func (r *run) fail(invariant, format string, args ...any) {
	if len(r.violations) == 0 {
		r.violations[invariant] = fmt.Errorf(format, args...)
	}
}

func (r *run) invariants() (all []sim.Invariant) {
	names := []string{Conserved}
	if r.Lesson == Stress {
		names = append(names, InOrder, AtMostOnce, WatchAgrees)
	}
	for _, name := range names {
		all = append(all, sim.Invariant{Name: name, Always: func(*sim.World) error { return r.violations[name] }})
	}
	if r.judge != nil { // before Settled, because only the first violation is reported
		all = append(all, sim.Invariant{Name: Linearizable, Finally: func(*sim.World) error { return r.judge(r) }})
	}
	return append(all, sim.Invariant{Name: Settled, Finally: func(*sim.World) error {
		if r.unsettled != "" {
			return fmt.Errorf("at the end, %s", r.unsettled)
		}
		return nil
	}})
}

// awaitEnd ends the run when nothing is left to settle, and checks the final state.
func (r *run) awaitEnd() {
	if r.unsettled = r.pending(); r.unsettled != "" {
		r.front().after(wait/10, r.awaitEnd)
		return
	}
	parts := map[int]map[string]string{}
	for _, s := range r.groups[0].catalog.Serving() {
		parts[s.ID] = r.groups[s.ID].term.items()
	}
	items := r.checkParts("the final state", parts)
	for _, w := range r.watchers {
		w.compare(items)
	}
}

// pending names something that is still in progress, or returns "".
func (r *run) pending() string {
	catalog := r.groups[0].catalog
	if catalog == nil || slices.ContainsFunc(r.clients, func(c *client) bool { return !c.finished }) {
		return "a client is waiting"
	}
	for _, s := range catalog.Shards {
		g := r.groups[s.ID]
		if r.world.Core(g.name) == nil || g.catalog == nil || g.catalog.Version != catalog.Version || s.State != shard.Active || g.term.leader.Progress().Moving {
			return fmt.Sprintf("shard %d is changing", s.ID)
		}
		if stats := g.term.table.Stats(); stats.Prepared > 0 || len(g.term.table.Shard().Annotations()) > 1 || len(g.term.open) > 0 {
			return fmt.Sprintf("shard %d has a promise, a hold or a decision", s.ID)
		}
		if slices.ContainsFunc(r.watchers, func(w *watcher) bool { return w.behind(g) }) {
			return fmt.Sprintf("a watcher is behind shard %d", s.ID)
		}
	}
	return ""
}

func (r *run) release() {
	if r.current != nil { // after a panic, a Table may still be locked
		return
	}
	for _, g := range r.groups {
		r.current = g.host
		g.stop()
	}
}
