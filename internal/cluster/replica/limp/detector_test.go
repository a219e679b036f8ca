package limp

import (
	"testing"
	"time"

	"weensydb/internal/cluster/group"
)

const (
	ms        = time.Millisecond
	heartbeat = 100 * ms
)

// A node is node 1 of three voters. A test changes its inputs, and lets time pass.
type node struct {
	*Detector
	state  State
	peers  [4]Report // by ID; those of nodes 2 and 3 arrive before each tick
	cutOff bool      // see Detector.Tick
}

func newNode(leader uint64) *node {
	members := &group.Membership{Voters: []uint64{1, 2, 3}, Members: make([]group.Member, 3)}
	n := &node{Detector: New(1, time.Second, heartbeat, 0)}
	n.state = State{Term: 7, Leader: leader, Members: members, Leading: leader == 1, Admitting: leader == 1}
	n.othersReport(group.Vitals{Cost: ms, Stalled: 1, Backlog: 1})
	return n
}

func (n *node) othersReport(v group.Vitals) { n.peers[2].Vitals, n.peers[3].Vitals = v, v }

func (n *node) tick(after time.Duration) {
	n.state.Now += after
	for id := uint64(2); id <= 3; id++ {
		n.peers[id].At = n.state.Now
		n.Report(id, n.peers[id])
	}
	n.Tick(n.state, 0, n.cutOff)
}

// pass ticks for a time, and calls each of before ahead of every tick.
func (n *node) pass(d time.Duration, before ...func()) {
	for range d / heartbeat {
		for _, f := range before {
			f()
		}
		n.tick(heartbeat)
	}
}

// commit receives, commits and applies an entry.
func (n *node) commit() {
	next := n.state.Committed + 1
	n.state.Received, n.state.Committed, n.state.Applied = next, next, next
}

func (n *node) want(t *testing.T, slow group.Bottleneck, handOver bool) {
	t.Helper()
	if n.Vitals().Slow != slow || n.MustHandOver() != handOver {
		t.Fatalf("at %v: slow %q, hands over %v; want %q, %v", n.state.Now, n.Vitals().Slow, n.MustHandOver(), slow, handOver)
	}
}

func TestSlowDiskIsReportedBeforeHandover(t *testing.T) {
	n := newNode(1)
	n.state.WriteAge = 1500 * ms
	n.pass(1900 * ms)
	n.want(t, "", false)
	n.pass(100 * ms)
	n.want(t, group.SlowDisk, false)
	n.pass(time.Second)
	n.want(t, group.SlowDisk, true)

	n.state.WriteAge = 0
	n.pass(10 * time.Second)
	n.want(t, group.SlowDisk, false) // without work, there is no evidence of recovery
	n.pass(4*time.Second, n.commit)
	if n.Limping() {
		t.Error("it limps after it has completed work in time")
	}
}

func TestLeaderStaysUnlessQuorumIsFaster(t *testing.T) {
	for name, impair := range map[string]func(*Report){
		"as slow":   func(r *Report) { r.Cost = time.Second },
		"unable":    func(r *Report) { r.Unable = true },
		"no vitals": func(r *Report) { r.Vitals = group.Vitals{} },
	} {
		t.Run(name, func(t *testing.T) {
			n := newNode(1)
			impair(&n.peers[3])
			n.state.WriteAge = 1500 * ms
			n.pass(10 * time.Second)
			n.want(t, group.SlowDisk, false)
		})
	}
}

func TestOnlyRepeatedPausesCount(t *testing.T) {
	n := newNode(1)
	n.tick(time.Minute)
	n.want(t, "", false)
	for range 5 {
		n.tick(600 * ms)
	}
	n.want(t, group.SlowCPU, true)
}

func TestLongRoundsNeedMeasurement(t *testing.T) {
	n := newNode(1)
	n.state.RoundAge, n.state.RoundBytes = time.Second, 1<<20
	n.pass(5 * time.Second)
	n.want(t, "", false)
	if !n.Vitals().Congested {
		t.Fatal("it asks for no measurement")
	}
	n.othersReport(group.Vitals{Cost: ms, Bandwidth: 2 << 20})
	n.pass(5 * time.Second)
	n.want(t, "", false)
	n.othersReport(group.Vitals{Cost: ms, Bandwidth: 100 << 20})
	n.pass(3 * time.Second)
	n.want(t, group.SlowNetwork, true)
}

func TestLeaderThatMostCannotReachIsStuck(t *testing.T) {
	n := newNode(1)
	n.othersReport(group.Vitals{Cost: ms, Bandwidth: 100 << 20})
	n.peers[2].CutOff = true
	n.pass(5 * time.Second)
	n.want(t, "", false)
	n.peers[2].Resting = group.SlowNetwork
	n.tick(heartbeat)
	if n.MayRelieve(n.state, 2) || n.MayRelieve(n.state, 0) {
		t.Error("a leader that works hands over to a resting node, or to none")
	}
	n.peers[3].CutOff = true
	n.pass(3 * time.Second)
	n.want(t, group.SlowNetwork, true)
	if !n.Stuck(n.state) || !n.MayRelieve(n.state, 2) {
		t.Error("it is not stuck, or spares a resting node")
	}
}

func TestCutOffFollowerIsSlowOnlyBesideHealthyLeader(t *testing.T) {
	for congested, want := range map[bool]group.Bottleneck{false: group.SlowNetwork, true: ""} {
		n := newNode(2)
		n.cutOff, n.peers[2].Congested = true, congested
		n.pass(3 * time.Second)
		n.want(t, want, false)
	}
}

func TestWantedMeasurement(t *testing.T) {
	n := newNode(2)
	want := func(want Measurement) {
		t.Helper()
		if got, wanted := n.WantedMeasurement(n.state); got != want || wanted != (want.Peer != 0) {
			t.Errorf("got %+v, %v; want %+v", got, wanted, want)
		}
	}
	n.tick(heartbeat)
	want(Measurement{})
	n.peers[2].Congested = true
	n.tick(heartbeat)
	want(Measurement{Peer: 3, Term: 7})
	n.peers[3].CutOff = true
	n.tick(heartbeat)
	want(Measurement{Peer: 3, Leader: 2, Term: 7})
	n.state.Now += 4 * time.Second // the reports are outdated
	want(Measurement{})
}

func TestRestEnds(t *testing.T) {
	for name, end := range map[string]func(n *node){
		"in time":       func(n *node) { n.pass(time.Second) },
		"when it leads": func(n *node) { n.BeginLeadership() },
	} {
		n := newNode(1)
		n.state.WriteAge = 1500 * ms
		n.pass(3 * time.Second)
		n.Rest(n.state.Now)
		n.state.WriteAge = 0
		n.pass(299 * time.Second)
		before := n.Vitals().Resting
		end(n)
		n.tick(heartbeat)
		if after := n.Vitals().Resting; before != group.SlowDisk || after != "" {
			t.Errorf("%s: it rests for %q, and then for %q", name, before, after)
		}
	}
}

func TestStutter(t *testing.T) {
	for name, c := range map[string]struct {
		othersStalled time.Duration
		snapshotting  bool
		escapes       bool
	}{
		"alone":             {1, false, true},
		"shared":            {5 * time.Second, false, false},
		"older peers":       {0, false, false},
		"during a snapshot": {1, true, false},
	} {
		n := newNode(1)
		n.othersReport(group.Vitals{Cost: ms, Stalled: c.othersStalled})
		n.state.Snapshotting = c.snapshotting
		for range 10 {
			n.pass(900*ms, func() { n.state.WriteAge += heartbeat })
			if n.MustEscapeStutter(n.state) {
				t.Fatalf("%s: it hands over during a stall", name)
			}
			n.state.WriteAge = 0
			n.pass(3*time.Second, n.commit)
		}
		if got := n.MustEscapeStutter(n.state); got != c.escapes || n.MustHandOver() {
			t.Errorf("%s: it escapes: %v, with %+v", name, got, n.Vitals())
		}
	}
}

func TestRanksOfSuccessors(t *testing.T) {
	d := New(1, time.Second, heartbeat, 0)
	for want, v := range []group.Vitals{{}, {Resting: group.SlowDisk}, {Slow: group.SlowDisk}, {Backlog: 2 * time.Second}} {
		d.Report(2, Report{Vitals: v})
		if got := d.Handicap(2); got != want || d.MayRelieveStutter(2) != (want == 0) {
			t.Errorf("%+v has the handicap %d, want %d", v, got, want)
		}
	}
	for backlog, want := range map[time.Duration]int64{1: 0, 200 * ms: 0, 0: 1, 600 * ms: 2} {
		d.Report(2, Report{Vitals: group.Vitals{Backlog: backlog}})
		if got := d.BacklogRank(2); got != want {
			t.Errorf("a backlog of %v has the rank %d, want %d", backlog, got, want)
		}
	}
}

func TestBacklogMakesNodeRest(t *testing.T) {
	n := newNode(2)
	n.state.Committed = 1
	n.pass(2 * time.Second)
	if !n.Behind(1) || n.Vitals().Resting == "" {
		t.Errorf("with an unapplied entry, it reports %+v", n.Vitals())
	}
	n.pass(heartbeat, n.commit)
	if n.Behind(1) || n.Vitals().Resting != "" {
		t.Errorf("with all entries applied, it reports %+v", n.Vitals())
	}
}

// Neither the follower nor the learner is ever at the newest index.
func TestKeepsUp(t *testing.T) {
	follower, leader := newNode(2), newNode(1)
	leader.state.Members.Learners = []uint64{4}
	var newest, reached uint64 = 10, 0
	run := func(step uint64, want bool) {
		t.Helper()
		for range 100 {
			newest, reached = newest+2, reached+step
			follower.peers[2].Commit, follower.state.Applied = newest, reached
			follower.tick(heartbeat)
			leader.state.Committed = newest
			leader.tick(heartbeat)
			leader.TickLearner(leader.state, 4, reached)
		}
		if follower.KeepsUp(1) != want || leader.KeepsUp(4) != want {
			t.Errorf("the follower keeps up: %v, the learner: %v; want %v", follower.KeepsUp(1), leader.KeepsUp(4), want)
		}
	}
	run(2, true)
	run(0, false)
}
