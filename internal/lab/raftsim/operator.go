package raftsim

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	"weensydb/internal/cluster/group"
	"weensydb/internal/cluster/replica"
	"weensydb/sim"
)

// A mix is what a run stresses. Where everything fails at once, little is found.
type mix struct {
	pace     time.Duration
	logLimit uint64 // see disk.limit
	sluggish bool   // some syncs and jobs take half an election timeout
	requests []requestKind

	routed        []requestKind // of the connections
	leaderWait    time.Duration // of a routed request
	flakyChannels bool          // see disturbChannel
	largeAnswers  bool          // no answer fits in an entry, so only the marks settle a channel
}

// What can happen to a machine, beside the faults of the World.
type (
	joinCluster  struct{}
	replaceDisk  struct{}
	restartNode  struct{ Memory int64 } // as on SIGTERM
	transferLead struct{ To uint64 }
	removeMember struct{ Place int } // in the list of members
	takeSnapshot struct{}
	setClock     struct{ Skew time.Duration }
	stallDisk    struct{ Until time.Duration }
	fillDisk     struct {
		Until time.Duration
		Stall bool
	}
)

// plan chooses the mix and the administrative events of a run.
func (r *run) plan(random *rand.Rand) (commands []sim.Command) {
	upTo := func(d time.Duration) time.Duration { return time.Duration(random.Int64N(int64(d))) }
	skew := func() time.Duration { return upTo(4*r.Timeout) - 2*r.Timeout }
	r.mix = mix{
		pace: r.Pace << random.IntN(3), logLimit: []uint64{0, 4, 8, 20}[random.IntN(4)],
		sluggish: random.IntN(3) == 0, requests: chooseRequests(random),
		leaderWait: r.Timeout << random.IntN(4) / 2, largeAnswers: random.IntN(2) == 0, flakyChannels: random.IntN(2) == 0,
	}
	switch kind := random.IntN(4); {
	case r.workload != nil:
		r.mix.requests, r.mix.routed = r.workload, r.routedWorkload
	case kind == 0: // writes would make rounds of reads rare
		r.mix.routed = []requestKind{(*node).read}
	default:
		r.mix.routed = []requestKind{(*node).read, (*node).write, (*node).write, (*node).locking, (*node).messaging}
	}
	if random.IntN(4) > 0 {
		for _, d := range r.disks {
			d.skew = skew()
		}
	}
	if r.commands != nil {
		r.mix.flakyChannels = false // they cause elections that the script does not expect
		return r.commands
	}
	for _, name := range r.names[r.Voters:] {
		commands = append(commands, sim.Command{After: upTo(r.Calm / 2), Node: name, Do: joinCluster{}})
	}
	// Removals can leave a single voter, whose disk must not be lost.
	removes := random.IntN(2) == 0
	for range random.IntN(7) {
		at, place := upTo(r.Calm), random.IntN(len(r.names))
		until, to := min(r.Calm, at+upTo(8*r.Timeout)), r.names[place:place+1]
		var do any
		switch kind := random.IntN(9); {
		case kind < 2:
			do, to = transferLead{random.Uint64N(uint64(len(r.names) + 1))}, r.names // only the leader obeys
		case kind < 4 && removes:
			do, to = removeMember{place}, r.names
		case kind < 4:
			do = replaceDisk{}
		case kind == 4:
			do = restartNode{memory << random.IntN(2)}
		case kind == 5:
			do, to = takeSnapshot{}, r.names
		case kind == 6:
			do = setClock{skew()}
		case kind == 7:
			do = stallDisk{until}
		default:
			do = fillDisk{until, random.IntN(2) == 0}
		}
		for _, name := range to {
			commands = append(commands, sim.Command{After: at, Node: name, Do: do})
		}
	}
	return commands
}

func (n *node) operate(command any) {
	switch c := command.(type) {
	case joinCluster:
		n.wipe(true)
	case setClock:
		n.disk.skew = c.Skew
	case stallDisk:
		n.disk.stalledUntil = c.Until
	case Congestion:
		n.disk.congested = true
	case fillDisk:
		if n.disk.fullUntil = c.Until; c.Stall {
			n.disk.stalledUntil = c.Until
		}
	default:
		if n.replica != nil {
			n.administer(command)
		}
	}
}

func (n *node) administer(command any) {
	ignore := func(replica.Outcome) {}
	switch c := command.(type) {
	case replaceDisk:
		if n.run.canLoseDisk() {
			n.run.count("disk replaced")
			n.wipe(true)
		}
	case restartNode:
		n.disk.memory = c.Memory
		n.replica.Retire()
	case transferLead:
		n.replica.Submit(replica.Request{Kind: replica.Transfer, ID: c.To}, ignore)
	case removeMember:
		if members := n.replica.Membership().Members; len(members) > 0 {
			n.replica.Submit(replica.Request{Kind: replica.Remove, ID: members[c.Place%len(members)].ID, Force: true}, ignore)
		}
	case takeSnapshot:
		n.replica.Snapshot(func(error) {})
	}
}

// canLoseDisk reports whether all nodes run, and agree on three or more voters that all exist.
func (r *run) canLoseDisk() bool {
	var voters []uint64
	for i := range r.names {
		n := r.running(i)
		if n == nil {
			return false
		}
		m := n.replica.Membership()
		if i == 0 {
			voters = m.Voters
		}
		if len(m.Outgoing) > 0 || len(voters) < 3 || !slices.Equal(voters, m.Voters) {
			return false
		}
	}
	return !slices.ContainsFunc(voters, func(id uint64) bool { return r.disks[r.homes[id]].id != id })
}

// wipe empties the disk. The node may then join under a new ID.
func (n *node) wipe(join bool) {
	n.restart(n.about(n.run.Timeout / 10))
	*n.disk = disk{memory: n.disk.memory, skew: n.disk.skew}
	if join {
		n.disk.token = n.random.Uint64() | 1
	}
}

func (n *node) askToJoin() {
	if n.disk.token == 0 {
		return
	}
	for place := range n.run.names {
		if place != n.place {
			n.post(place, joinKind, packet{token: n.disk.token})
		}
	}
	n.after(bootTimer, n.run.Timeout/2)
}

func (n *node) admit(p packet) {
	joiner := n.run.disks[p.from]
	if joiner.token != p.token || joiner.id != 0 { // its connection is closed
		return
	}
	member := group.Member{Address: string(n.run.names[p.from]), Memory: joiner.memory, MaxVersion: group.MaxVersion, Token: p.token}
	n.replica.Submit(replica.Request{Kind: replica.Join, Member: member}, func(o replica.Outcome) {
		if o.Err == nil {
			n.post(p.from, joinedKind, packet{id: o.ID, token: p.token})
		}
	})
}

func (n *node) joined(p packet) {
	if n.disk.id != 0 || n.disk.token != p.token {
		return
	}
	if _, used := n.run.homes[p.id]; used {
		n.run.fail(violated(NoStop, "the node ID %d was issued twice", p.id))
	}
	n.run.count("joined")
	n.disk.id, n.run.homes[p.id] = p.id, n.place
	n.boot()
}

// countMembership notes a change that this leader has committed.
func (n *node) countMembership() {
	m := n.replica.Membership()
	if len(m.Outgoing) > 0 {
		n.run.count(fmt.Sprintf("from %d to %d voters", len(m.Outgoing), len(m.Voters)))
	}
	if len(m.Voters)%2 == 0 {
		n.run.fail(violated(NoStop, "the cluster has %d voters", len(m.Voters)))
	}
}
