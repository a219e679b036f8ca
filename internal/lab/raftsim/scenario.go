package raftsim

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"time"

	"weensydb/internal/cluster/group"
	"weensydb/internal/lab/finding"
	"weensydb/machine"
	"weensydb/sim"
)

// Config describes a simulated cluster.
type Config struct {
	Voters int
	Spares int // nodes with an empty disk, which join at some time; needs Stress

	Timeout time.Duration // the election timeout
	Latency time.Duration // of a message, one way
	Sync    time.Duration // the mean duration of a sync
	Pace    time.Duration // the mean time between two requests to a leader
	Calm    time.Duration // when the faults end
	Faults  sim.Model

	Congestion *Congestion // may be nil; excludes Stress

	// Stress adds every kind of request, snapshots, membership changes, transfers, restarts,
	// clock skew and slow or full disks, in a mix that the seed chooses. Without it, clients
	// alternately set and get one key, and nodes describe their messages and replies for a trace.
	Stress bool

	// For tests.
	observe        func(*run)    // called after each run, from any goroutine
	only           string        // if set, the only safety invariant that counts
	workload       []requestKind // if set, in place of a random mix
	routedWorkload []requestKind // goes with workload
	lease          time.Duration // if set, the length of a promise, and leaders serve lease reads
	commands       []sim.Command // if set, in place of random administrative events
}

// The invariants.
const (
	Linearizable = "histories are linearizable"
	NoRevival    = "an expired item never returns"
	UniqueIDs    = "item IDs are unique"
	RisingTokens = "fencing and CAS tokens rise"
	FullLeases   = "no lease ends early"
	EqualDigests = "replicas agree"
	NoStop       = "no replica stops with an error"
	CleanHandoff = "a planned transfer loses nothing"
	InOrder      = "a connection's requests execute in order"
	AtMostOnce   = "a request takes effect at most once"
	TrueRefusals = "a refused request has no effect"
	OneLease     = "no lease outlasts the first commit of a later term"
	NoLateWrites = "an abandoned write precedes all later requests"
	Recovery     = "the cluster recovers"
)

var safety = []string{Linearizable, NoRevival, UniqueIDs, RisingTokens, FullLeases, EqualDigests, NoStop, CleanHandoff}

// routedSafety applies only under Stress.
var routedSafety = []string{InOrder, AtMostOnce, TrueRefusals, NoLateWrites, OneLease}

// recoveryTimeouts is how long a cluster may take to recover, in election timeouts.
const recoveryTimeouts = 40

// A violation is a broken invariant.
type violation struct{ invariant, reason string }

func (v *violation) Error() string { return v.reason }

func violated(invariant, format string, args ...any) *violation {
	return &violation{invariant, fmt.Sprintf(format, args...)}
}

// A run is the state that the nodes of one simulation share.
type run struct {
	Config
	world    *sim.World
	names    []machine.NodeID
	disks    []*disk
	nodes    []*node        // the latest life of each
	homes    map[uint64]int // the machine of each node ID
	packets  []packet
	mix      mix
	clients  clients
	requests []*request // of all connections
	history  history
	digests  map[[2]uint64]digest // by position and clock
	counts   map[string]int       // what the run has covered

	stepping  bool          // still set after a panic
	recovered *node         // the leader that has last passed checkRecovery
	checkedAt time.Duration // when it did
	violation *violation
}

// Scenario returns the world of a cluster.
func Scenario(c Config) *sim.Scenario {
	s := &sim.Scenario{
		Title:  fmt.Sprintf("%d voters and %d spares", c.Voters, c.Spares),
		Faults: c.Faults, Latency: c.Latency, Calm: c.Calm, End: c.Calm + recoveryTimeouts*c.Timeout,
	}
	for i := range c.Voters + c.Spares {
		s.Nodes = append(s.Nodes, machine.NodeID(strconv.Itoa(i+1)))
	}
	if slow := c.Congestion; slow != nil {
		s.Commands = []sim.Command{{After: slow.From, Node: slow.Node, Do: *slow}}
	}
	s.Instance = func(w *sim.World, seed uint64) (*sim.Scenario, func()) {
		r, one := newRun(c, w), *s
		one.New, one.Invariants = r.start, r.invariants()
		one.Done = func(*sim.World) bool { return r.hasRecovered(0) }
		if c.Stress {
			one.Commands = r.plan(rand.New(rand.NewPCG(seed, 1)))
		}
		return &one, r.release
	}
	return s
}

func newRun(c Config, w *sim.World) *run {
	r := &run{
		Config: c, world: w, names: w.Nodes(), nodes: make([]*node, len(w.Nodes())), mix: mix{pace: c.Pace},
		homes: map[uint64]int{}, digests: map[[2]uint64]digest{}, counts: map[string]int{},
	}
	first := &snapshot{checkpoint: group.Checkpoint{
		Cursor:     group.Cursor{Index: 1, Term: 1, NextID: 1},
		Membership: group.Membership{Version: group.MaxVersion, LastID: uint64(c.Voters)},
	}}
	r.history = history{first: first, cursor: first.checkpoint.Cursor, ends: map[uint64]uint64{}}
	members := &first.checkpoint.Membership
	for i, name := range r.names[:c.Voters] {
		id := uint64(i + 1)
		members.Voters = append(members.Voters, id)
		members.Members = append(members.Members, group.Member{ID: id, Address: string(name), Memory: memory, MaxVersion: group.MaxVersion})
		r.homes[id] = i
	}
	for i := range r.names {
		d := &disk{memory: memory}
		if i < c.Voters {
			d.id = uint64(i + 1)
			d.durable.write(write{Write: group.Write{State: group.HardState{Term: 1, Commit: 1}}, install: first})
		}
		r.disks = append(r.disks, d)
	}
	return r
}

// start begins a life of a node.
func (r *run) start(name machine.NodeID) machine.Machine {
	number, _ := strconv.Atoi(string(name))
	i := number - 1
	if old := r.nodes[i]; old != nil {
		r.count("crash")
		old.stop()
	}
	r.nodes[i] = &node{run: r, place: i, disk: r.disks[i]}
	return r.nodes[i]
}

// running returns the node on a machine, or nil if it is down or has no replica.
func (r *run) running(place int) *node {
	if n := r.nodes[place]; r.world.Core(r.names[place]) != nil && n.replica != nil {
		return n
	}
	return nil
}

func (r *run) count(what string) { r.counts[what]++ }

// fail records the first violation.
func (r *run) fail(v *violation) {
	if v != nil && r.violation == nil && (r.only == "" || r.only == v.invariant) {
		r.violation = v
	}
}

func (r *run) invariants() (all []sim.Invariant) {
	names := safety
	if r.Stress {
		names = slices.Concat(safety, routedSafety)
	}
	for _, name := range names {
		check := func(*sim.World) error {
			if r.violation != nil && r.violation.invariant == name {
				return r.violation
			}
			return nil
		}
		all = append(all, sim.Invariant{Name: name, Always: check, Finally: func(w *sim.World) error {
			if name == safety[0] {
				r.fail(r.history.check())
			}
			return check(w)
		}})
	}
	return append(all, sim.Invariant{Name: Recovery, Finally: func(*sim.World) error {
		if r.hasRecovered(r.Timeout) {
			return nil
		}
		err := finding.Errorf("not every member is up to date with a serving leader")
		for i, name := range r.names {
			if core := r.world.Core(name); core != nil {
				err = finding.Errorf("%s; %s is %s", err, finding.Node("node", name), r.nodes[i].role())
			}
		}
		return err
	}})
}

// checkRecovery notes when the leader n has served requests after the faults, and every
// member that will ever run again has the same state.
func (r *run) checkRecovery(n *node) {
	members, status := n.replica.Membership(), n.replica.Status()
	if r.clients.probes < probes || len(n.calls) > 0 || n.log.position != status.Position || n.capture != nil || len(members.Outgoing) > 0 {
		return
	}
	for i, d := range r.disks {
		if _, member := members.Find(d.id); !member && !r.world.Gone(r.names[i]) && (d.id != 0 || d.token != 0) {
			return // it has yet to join, or to learn of its removal
		}
	}
	for _, m := range members.Members {
		place, known := r.homes[m.ID]
		if !known || r.world.Gone(r.names[place]) { // a repeated request to join can leave an ID that no node has
			continue
		}
		peer := r.running(place)
		if peer == nil || peer.disk.id != m.ID {
			return
		}
		if s := peer.replica.Status(); s.Applied != status.Applied || s.Rebuilding {
			return
		}
		if r.Stress && (peer.sender.Term() != status.Term || peer.conns[0].windows+peer.conns[1].windows > 0) {
			return
		}
	}
	if _, expiry := n.table.Boundary(func() {}); expiry <= r.history.cursor.Clock {
		n.table.Follow(r.history.cursor.Clock)
		n.compare(status.Applied)
		r.recovered = n
		r.checkedAt = r.world.Now()
	}
}

// hasRecovered reports whether a running leader has passed checkRecovery at most maxAge ago. An older result does
// not count, because a later fault may have cost the cluster its majority.
func (r *run) hasRecovered(maxAge time.Duration) bool {
	n := r.recovered
	return n != nil && r.running(n.place) == n && r.world.Now()-r.checkedAt <= maxAge
}

func (r *run) release() {
	if r.stepping { // a Table may still be locked
		return
	}
	if r.observe != nil {
		r.observe(r)
	}
	for _, n := range r.nodes {
		if n != nil {
			n.stop()
		}
	}
}
