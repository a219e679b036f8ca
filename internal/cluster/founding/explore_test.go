package founding

import (
	"math/rand/v2"
	"slices"
	"strconv"
	"testing"

	"weensydb/internal/testutil"
)

// A scenario says what can go wrong besides crashes, and lost or delayed messages.
type scenario struct {
	name          string
	hosts, voters int
	losses        int  // of disks, at most
	partial       bool // the list omits a host at times, and hosts learn of that late, as with a DNS name
	moves         bool // hosts restart at new addresses, or at those of others
	stray         bool // the last host is in the list of the first only, until it is switched off
	permits       bool // hosts may found only under permits, which come and go, and differ in their settings
}

var scenarios = []scenario{
	{name: "one lost disk", hosts: 3, voters: 3, losses: 1, partial: true},
	{name: "many lost disks", hosts: 3, voters: 3, losses: 6, partial: true, moves: true},
	{name: "changing addresses", hosts: 3, voters: 3, partial: true, moves: true},
	{name: "five voters", hosts: 5, voters: 5, losses: 2},
	{name: "a list longer than N", hosts: 4, voters: 3, losses: 8},
	{name: "more than N behind a name", hosts: 4, voters: 3, partial: true},
	{name: "different lists", hosts: 4, voters: 3, stray: true},
	{name: "permits", hosts: 3, voters: 3, losses: 6, partial: true, moves: true, permits: true},
	{name: "permits for 3 or 5 voters", hosts: 5, voters: 3, losses: 1, permits: true},
}

// A host is a machine with a disk, and perhaps a process.
type host struct {
	address string
	record  Record
	cluster uint64 // of which the disk is a member
	up      bool
	hidden  *host // from its list

	machine   Machine
	permitted uint64 // the last permit that its process has had
	published State
	asking    []string // the addresses of the round: those in the list, then the recalled ones
	listed    int
	answers   []Answer  // so far; each was true when it was given
	decision  *Decision // not carried out yet
}

// A world runs hosts in a random order.
type world struct {
	scenario
	random  *rand.Rand
	all     []*host
	calm    bool // no more faults
	lost    int
	slow    *host // it rarely takes a step
	hidden  *host // from the name
	numbers uint64
	voting  map[uint64][]*host   // by cluster
	seats   map[[2]uint64]uint64 // the disk of each founder, by cluster and ID
	plans   map[uint64]Plan      // by cluster, as first pledged
	permit  Settings             // that hosts can get; the zero value if there is none
	failure string
}

func (w *world) number() uint64     { w.numbers++; return w.numbers }
func (w *world) oneIn(n int) bool   { return !w.calm && w.random.IntN(n) == 0 }
func (w *world) newAddress() string { return "host" + strconv.FormatUint(w.number(), 10) }

func (w *world) start(h *host) {
	if other := w.all[w.random.IntN(len(w.all))]; w.moves && w.oneIn(2) {
		if h.address = w.newAddress(); !other.up && w.oneIn(2) {
			h.address, other.address = other.address, h.address
		}
	}
	if h.record.Disk == 0 {
		h.record.Disk = w.number()
	}
	h.machine = Machine{
		Self: Node{Process: w.number(), Disk: h.record.Disk, Address: h.address}, Settings: Settings{Voters: w.voters}, Record: h.record,
	}
	if w.permits {
		h.machine.Settings = Settings{}
	}
	h.up, h.published, h.asking, h.decision = true, h.machine.State(), nil, nil
}

// newPermit begins an attempt to create the cluster. Hosts may still have the permits of earlier ones.
func (w *world) newPermit() {
	w.permit = Settings{Voters: 3, Permit: w.number()}
	if len(w.all) >= 5 && w.oneIn(2) {
		w.permit.Voters = 5
	}
}

// changePermit may grant or end the permit of a host, which then drops its round. It reports whether it has.
func (w *world) changePermit(h *host) bool {
	var next Settings
	switch own := h.machine.Settings; {
	case own == Settings{} && w.permit.Permit > h.permitted:
		next, h.permitted = w.permit, w.permit.Permit
	case own == Settings{}:
		return false
	case w.oneIn(60 * len(w.all)), own != w.permit && (w.calm || w.oneIn(10)): // it expires
	default:
		return false
	}
	h.machine.Restart(w.number(), next)
	h.published, h.asking = h.machine.State(), nil
	return true
}

func (w *world) list(h *host) (addresses []string) {
	if !w.oneIn(4) {
		h.hidden = w.hidden
	}
	for i, other := range w.all {
		if other == h.hidden || w.stray && !w.calm && i == len(w.all)-1 && h != w.all[0] {
			continue
		}
		if addresses = append(addresses, other.address); w.oneIn(10) { // one node under two addresses
			addresses = append(addresses, other.address)
		}
	}
	return addresses
}

func (w *world) ask(address string) Answer {
	switch i := slices.IndexFunc(w.all, func(h *host) bool { return h.up && h.address == address }); {
	case i < 0 || w.oneIn(50):
		return Answer{Address: address, Failure: "silence"}
	case w.all[i].cluster != 0:
		return Answer{Address: address, Cluster: w.all[i].cluster}
	default:
		return Answer{Address: address, Empty: new(w.all[i].published)}
	}
}

// advance takes the smallest step of a host, so that anything can happen between any two.
func (w *world) advance(h *host) {
	switch {
	case !h.up:
		w.start(h)
	case h.cluster != 0:
	case h.decision != nil:
		w.carryOut(h, *h.decision)
		h.published, h.asking, h.decision = h.machine.State(), nil, nil
	case w.permits && w.changePermit(h):
	case h.asking == nil:
		h.asking, h.answers = append([]string{}, w.list(h)...), nil
		h.listed = len(h.asking)
		for _, n := range h.machine.Recalled() {
			h.asking = append(h.asking, n.Address)
		}
	case len(h.answers) < len(h.asking):
		h.answers = append(h.answers, w.ask(h.asking[len(h.answers)]))
	default:
		h.decision = new(h.machine.Step(h.answers[:h.listed], h.answers[h.listed:]))
	}
}

func (w *world) carryOut(h *host, d Decision) {
	switch plan := h.record.Pledge; d.Action {
	case Store:
		h.record = h.machine.Record
	case Found:
		h.cluster = plan.Cluster()
		seat := [2]uint64{h.cluster, d.ID}
		if w.seats[seat] != 0 || d.ID == 0 {
			w.failure = "two disks were the same member"
		}
		if plan.Settings != w.plans[h.cluster].Settings {
			w.failure = "the founders have different settings"
		}
		isFirst := !slices.ContainsFunc(plan.Nodes, func(n Node) bool { return w.hasFounded(h.cluster, n) })
		if isFirst && h.machine.Settings != plan.Settings {
			w.failure = "a cluster was founded without its permit"
		}
		w.seats[seat] = h.record.Disk
	case Join: // it needs a quorum, and takes the place of its lost disk
		up := 0
		for _, voter := range w.voting[d.Members[0].Cluster] {
			if voter.up && voter.cluster == d.Members[0].Cluster {
				up++
			}
		}
		if up > w.plans[d.Members[0].Cluster].Voters/2 {
			h.cluster = d.Members[0].Cluster
		}
	}
	if plan := h.record.Pledge; d.Action == Store && w.voting[plan.Cluster()] == nil {
		w.plans[plan.Cluster()] = plan
		for _, n := range plan.Nodes[:plan.Voters] {
			if i := slices.IndexFunc(w.all, func(h *host) bool { return h.record.Disk == n.Disk }); i >= 0 {
				w.voting[plan.Cluster()] = append(w.voting[plan.Cluster()], w.all[i])
			}
		}
	}
	if h.cluster != 0 && slices.ContainsFunc(w.all, func(other *host) bool { return other.cluster != 0 && other.cluster != h.cluster }) {
		w.failure = "a second cluster was founded while a member survived"
	}
}

func (w *world) hasFounded(cluster uint64, n Node) bool {
	return w.seats[[2]uint64{cluster, uint64(slices.Index(w.plans[cluster].Nodes, n) + 1)}] != 0
}

// isolate is the worst moment for a power cut: one host is a member, and the others do not know. The
// member is slow to return, and drops out of the name.
func (w *world) isolate(member *host) {
	if w.slow = member; w.partial {
		w.hidden = member
	}
	for _, h := range w.all {
		h.up, h.hidden = false, w.hidden
	}
}

// play runs a scenario with faults, and then without. It returns the violation, if any, and
// whether a fault struck while only some hosts were members.
func play(s scenario, seed uint64) (failure string, interrupted bool) {
	w := &world{scenario: s, random: rand.New(rand.NewPCG(seed, 0)), voting: map[uint64][]*host{}, seats: map[[2]uint64]uint64{}}
	w.plans = map[uint64]Plan{}
	for range s.hosts {
		w.all = append(w.all, &host{address: w.newAddress()})
	}
	isMember := func(h *host) bool { return h.cluster != 0 }
	allMembers := func() bool { return !slices.ContainsFunc(w.all, func(h *host) bool { return !isMember(h) }) }
	rarity := 20 << w.random.IntN(4)
	for steps, struck := w.random.IntN(150*s.hosts), false; steps > 0; steps-- {
		if w.oneIn(40) {
			w.slow = w.all[w.random.IntN(s.hosts)]
		}
		if s.permits && (w.permit.Permit == 0 || w.oneIn(20*s.hosts)) {
			w.newPermit()
		}
		h := w.all[w.random.IntN(s.hosts)]
		founding := slices.ContainsFunc(w.all, isMember) && !allMembers()
		if founding && !struck {
			if struck = true; w.oneIn(3) {
				w.isolate(w.all[slices.IndexFunc(w.all, isMember)])
				steps, interrupted = 50*s.hosts, true
			}
		}
		if s.partial && w.oneIn(50) {
			w.hidden = append([]*host{nil}, w.all...)[w.random.IntN(s.hosts+1)]
		}
		switch {
		case w.oneIn(rarity) || founding && !interrupted && w.oneIn(10):
			h.up, interrupted = false, interrupted || founding
			if w.lost < s.losses && w.oneIn(2) {
				h.record, h.cluster = Record{}, 0
				w.lost++
			}
		case h != w.slow || w.oneIn(10):
			for range 1 + w.random.IntN(8) {
				w.advance(h)
			}
		}
	}
	if w.calm, w.hidden = true, nil; s.stray {
		w.all = w.all[:s.hosts-1]
		for _, h := range w.all { // with the corrected list
			h.up = false
		}
	}
	if s.permits {
		w.newPermit()
	}
	for i := 0; i < 100 && !allMembers(); i++ {
		for _, h := range w.all {
			if slices.ContainsFunc(w.all, isMember) { // the cluster must complete without a permit
				w.permit = Settings{}
			}
			w.advance(h)
		}
	}
	// The loss of a quorum needs an administrator, and so does a founder that vanishes with its address.
	if w.failure == "" && !allMembers() && w.lost <= s.voters/2 && (w.lost == 0 || !s.moves) {
		w.failure = "stuck"
	}
	return w.failure, interrupted
}

func TestExactlyOneClusterIsFounded(t *testing.T) {
	first, runs := testutil.Seed(t)<<32, uint64(testutil.Size(150, 1000, 20_000))
	for _, s := range scenarios {
		interruptions := uint64(0)
		for seed := first; seed < first+runs; seed++ {
			failure, interrupted := play(s, seed)
			if failure != "" {
				t.Fatalf("%s, seed %d: %s", s.name, seed, failure)
			}
			if interrupted {
				interruptions++
			}
		}
		t.Logf("%s: a fault interrupted the founding in %d of %d runs", s.name, interruptions, runs)
		if interruptions < runs/50 && !s.stray {
			t.Errorf("%s: too few runs test the founding", s.name)
		}
	}
}
