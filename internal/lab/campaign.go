package lab

import (
	"cmp"
	"math/rand/v2"
	"slices"
	"time"

	"weensydb/internal/lab/finding"
	"weensydb/internal/lab/models/generals"
	"weensydb/machine"
	"weensydb/sim"
)

// The invariants of the Byzantine generals.
const (
	loyalAgree  = "IC1 loyal lieutenants agree"
	loyalObey   = "IC2 loyal lieutenants obey a loyal commander"
	loyalDecide = "loyal lieutenants decide in the end"
)

const roundLength = 10 * time.Millisecond

// treason has the lies of each traitor.
type treason map[machine.NodeID][]generals.Lie

// A campaign is one execution of OM(m) or SM(m) among n generals.
type campaign struct {
	n, m     int
	signed   bool
	order    generals.Order // the default is Attack
	traitors treason
}

func (c campaign) nodes() []machine.NodeID {
	return append([]machine.NodeID{generals.Commander}, peers(c.n-1)...)
}

func (c campaign) world() *sim.Scenario {
	c.order = cmp.Or(c.order, generals.Attack)
	s := &sim.Scenario{Nodes: c.nodes(), Calm: time.Duration(c.m+1) * roundLength, End: time.Duration(c.m+2) * roundLength}
	s.Describe = generals.Describe
	s.Faulty = slices.DeleteFunc(c.nodes(), func(id machine.NodeID) bool { return c.traitors[id] == nil })
	army := generals.Army{Lieutenants: s.Nodes[1:], M: c.m}
	s.New = func(id machine.NodeID) machine.Machine {
		var general machine.Machine = generals.NewOral(army, id)
		if c.signed {
			general = generals.NewSigned(army, id, generalKeys(id))
		}
		if lies := c.traitors[id]; lies != nil {
			return &generals.Traitor{Loyal: general, Lies: lies, Keys: generalKeys(id)}
		}
		return general
	}
	s.Commands = []sim.Command{{Node: generals.Commander, Do: generals.Give{Order: c.order}}}
	for round := 1; round <= c.m+1; round++ {
		for _, id := range army.Lieutenants {
			s.Commands = append(s.Commands, sim.Command{After: time.Duration(round) * roundLength, Node: id, Do: generals.EndRound{Round: round}})
		}
	}
	s.Invariants = []sim.Invariant{{Name: loyalObey, Always: c.obey}, {Name: loyalAgree, Always: c.agree}, {Name: loyalDecide, Finally: c.decide}}
	return s
}

// loyal reports whether a general is no traitor and has never crashed.
func (c campaign) loyal(w *sim.World, id machine.NodeID) bool {
	return c.traitors[id] == nil && !slices.ContainsFunc(w.History(), func(n sim.Notice) bool { return n.Node == id && n.What == sim.Crashed{} })
}

// decidedOtherThan returns a loyal lieutenant who has decided, and not for this order.
func (c campaign) decidedOtherThan(w *sim.World, order generals.Order) (machine.NodeID, generals.Order) {
	for _, n := range w.History() {
		if d, ok := n.What.(generals.Decision); ok && d.Order != order && c.loyal(w, n.Node) {
			return n.Node, d.Order
		}
	}
	return "", ""
}

func lieutenant(id machine.NodeID) finding.Mention { return finding.Node("lieutenant", id) }

func (c campaign) obey(w *sim.World) error {
	if id, order := c.decidedOtherThan(w, c.order); id != "" && c.loyal(w, generals.Commander) {
		return finding.Errorf("the commander ordered %s, but %s decided %s", c.order, lieutenant(id), order)
	}
	return nil
}

func (c campaign) agree(w *sim.World) error {
	attacker, _ := c.decidedOtherThan(w, generals.Retreat)
	retreater, _ := c.decidedOtherThan(w, generals.Attack)
	if attacker != "" && retreater != "" {
		return finding.Errorf("%s attacks, but %s retreats", lieutenant(attacker), lieutenant(retreater))
	}
	return nil
}

func (c campaign) decide(w *sim.World) error {
	for _, id := range w.Nodes()[1:] {
		if c.loyal(w, id) && orderDecidedBy(w, id) == "" {
			return finding.Errorf("%s has not decided", lieutenant(id))
		}
	}
	return nil
}

// cases returns every campaign with at most one traitor, for m = 1.
func (c campaign) cases() (all []campaign) {
	for _, lies := range lieSequences(c.n - 1) { // they leave nothing of the commander's order
		c.traitors = treason{generals.Commander: lies}
		all = append(all, c)
	}
	for _, c.order = range []generals.Order{generals.Attack, generals.Retreat} {
		c.traitors = nil
		all = append(all, c)
		for _, id := range c.nodes()[1:] {
			for _, lies := range lieSequences(c.n - 2) {
				c.traitors = treason{id: lies}
				all = append(all, c)
			}
		}
	}
	return all
}

// lieSequences returns all ways to lie in so many messages.
func lieSequences(messages int) (all [][]generals.Lie) {
	if messages == 0 {
		return [][]generals.Lie{nil}
	}
	for _, rest := range lieSequences(messages - 1) {
		for _, lie := range generals.Lies() {
			all = append(all, append(slices.Clip(rest), lie))
		}
	}
	return all
}

// nthCase gives each of the cases to consecutive seeds.
func (c campaign) nthCase(seed uint64) campaign {
	all := c.cases()
	return all[seed%uint64(len(all))]
}

// sample draws an order, m traitors, and a lie for each of their messages.
func (c campaign) sample(seed uint64) campaign {
	random := rand.New(rand.NewPCG(seed, 1))
	c.order = []generals.Order{generals.Attack, generals.Retreat}[random.Uint64()%2]
	c.traitors = treason{}
	nodes, lies := c.nodes(), generals.Lies()
	for len(c.traitors) < c.m {
		told := make([]generals.Lie, c.n*c.n) // enough for m = 2
		for i := range told {
			told[i] = lies[random.Uint64()%uint64(len(lies))]
		}
		c.traitors[nodes[random.Uint64()%uint64(c.n)]] = told
	}
	return c
}

// bySeed returns a world in which the seed chooses the traitors and their lies.
func (c campaign) bySeed(choose func(c campaign, seed uint64) campaign) *sim.Scenario {
	s := c.world()
	s.Instance = func(_ *sim.World, seed uint64) (*sim.Scenario, func()) {
		run := choose(c, seed).world()
		run.Faults, run.LastHeal = s.Faults, s.LastHeal
		return run, func() {}
	}
	return s
}

// generalKeys lets a general sign with his own key, and verify with those of all.
func generalKeys(id machine.NodeID) generals.Keys {
	return generals.Keys{
		Sign: func(text string) []byte { return signatures.sign(privateKey(id), []byte(text)) },
		Verify: func(signer machine.NodeID, text string, signature []byte) bool {
			return signatures.verify(publicKey(signer), []byte(text), signature)
		},
	}
}
