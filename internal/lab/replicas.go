package lab

import (
	"slices"
	"strconv"
	"sync"
	"time"

	"weensydb/internal/lab/finding"
	"weensydb/internal/lab/models/faulty"
	"weensydb/internal/protocols/byzantine"
	"weensydb/machine"
	"weensydb/sim"
)

// The invariants of PBFT. They concern only honest replicas and clients.
const (
	sameDecisions  = "P1 honest replicas make the same decisions"
	decidedOnce    = "P2 a decision is a client's request, executed once"
	trueResults    = "P3 a client accepts only true results"
	requestsDecide = "P4 every request is decided everywhere in the end"
)

const pbftTimeout = 60 * time.Millisecond

// A pbftGroup describes the nodes of a PBFT scenario.
type pbftGroup struct {
	replicas int
	clients  int // ann and ben
	requests int // of each client
	faulty   map[machine.NodeID]pbftFault
}

// A pbftFault makes a faulty replica out of honest ones.
type pbftFault func(honest func() *byzantine.Replica) machine.Machine

func silentReplica(func() *byzantine.Replica) machine.Machine { return faulty.Silent{} }

func lyingReplica(honest func() *byzantine.Replica) machine.Machine { return byzantine.Liar(honest()) }

func replayingReplica(to ...machine.NodeID) pbftFault {
	return func(honest func() *byzantine.Replica) machine.Machine {
		return &faulty.Replayer{Machine: honest(), Kinds: []string{"REQUEST", "PRE-PREPARE", "COMMIT", "REPLY", "NEW-VIEW"}, To: to}
	}
}

func twinReplicas(a, b []machine.NodeID) pbftFault {
	return func(honest func() *byzantine.Replica) machine.Machine {
		return &faulty.Twins{Cores: [2]machine.Machine{honest(), honest()}, Peers: [2][]machine.NodeID{a, b}}
	}
}

// world returns a scenario in which each client proposes its values, such as "ann 1", in turn.
func (g pbftGroup) world() *sim.Scenario {
	s := &sim.Scenario{Describe: byzantine.Describe, CountByState: true, Calm: pbftTimeout, End: 20 * pbftTimeout}
	s.DescribeRecord = pbftRecord
	s.Nodes = slices.Concat([]machine.NodeID{"ann", "ben"}[:g.clients], peers(g.replicas))
	for i, id := range s.Nodes {
		if i >= g.clients { // clients do not talk to each other
			s.Links = append(s.Links, sim.Star(id, s.Nodes[:i]...)...)
		}
		if g.faulty[id] != nil {
			s.Faulty = append(s.Faulty, id)
		}
	}
	s.New = g.cores(s.Nodes)
	for _, client := range s.Nodes[:g.clients] {
		s.Commands = append(s.Commands, sim.Command{After: time.Millisecond, Node: client, Do: nthProposal(client, 1)})
	}
	s.React = func(w *sim.World, n sim.Notice) []sim.Command {
		_, accepted := n.What.(byzantine.Accepted)
		if !slices.Contains(s.Nodes[:g.clients], n.Node) || !accepted && n.What != (sim.Restarted{}) {
			return nil
		}
		// A restarted program submits its current value again, as a new request.
		if done, advanced := acceptedValues(w, n.Node); done < g.requests && (advanced || !accepted) {
			return []sim.Command{{Do: nthProposal(n.Node, done+1)}}
		}
		return nil
	}
	s.Done = func(w *sim.World) bool { // STATUS messages never end
		for range w.Messages() {
			return false
		}
		return g.unfinished(w) == nil
	}
	s.Invariants = []sim.Invariant{
		{Name: sameDecisions, Always: g.afterNotice(g.sameDecisions)},
		{Name: decidedOnce, Always: g.afterNotice(g.decidedOnce)},
		{Name: trueResults, Always: g.afterNotice(g.trueResults)},
		{Name: requestsDecide, Finally: g.unfinished},
	}
	return s
}

// cores returns the constructor of the nodes. Their keys follow from their names.
func (g pbftGroup) cores(nodes []machine.NodeID) func(machine.NodeID) machine.Machine {
	group := sync.OnceValue(func() (members []byzantine.Member) {
		for _, id := range nodes {
			members = append(members, byzantine.Member{ID: id, Key: publicKey(id)})
		}
		return members
	})
	return func(id machine.NodeID) machine.Machine {
		members := group()
		config := byzantine.Config{
			Clients: members[:g.clients], Replicas: members[g.clients:], ID: id, Key: privateKey(id),
			Timeout: pbftTimeout, Interval: 2, Sign: signatures.sign, Verify: signatures.verify,
		}
		honest := func() *byzantine.Replica { return mustBuild(byzantine.NewReplica(config)) }
		switch {
		case slices.Index(nodes, id) < g.clients:
			return mustBuild(byzantine.NewClient(config))
		case g.faulty[id] != nil:
			return g.faulty[id](honest)
		}
		return honest()
	}
}

// mustBuild panics if a scenario's fixed configuration is invalid.
func mustBuild[Core machine.Machine](core Core, err error) Core {
	if err != nil {
		panic(err)
	}
	return core
}

func nthProposal(client machine.NodeID, n int) byzantine.Propose {
	return byzantine.Propose{Value: string(client) + " " + strconv.Itoa(n)}
}

// acceptedValues counts a client's accepted values, and reports whether the latest notice added one.
func acceptedValues(w *sim.World, client machine.NodeID) (count int, advanced bool) {
	for _, n := range w.History() {
		a, ok := n.What.(byzantine.Accepted)
		if advanced = ok && n.Node == client && a.Value == nthProposal(client, count+1).Value; advanced {
			count++
		}
	}
	return count, advanced
}

// afterNotice checks each notice of the current instant against the history before it.
func (g pbftGroup) afterNotice(check func(n sim.Notice, earlier []sim.Notice) error) func(*sim.World) error {
	return func(w *sim.World) error {
		history := w.History()
		for i := len(history) - 1; i >= 0 && history[i].Time == w.Now(); i-- {
			if err := check(history[i], history[:i]); err != nil {
				return err
			}
		}
		return nil
	}
}

// decision returns the decision in a notice of an honest replica.
func (g pbftGroup) decision(n sim.Notice) (byzantine.Decided, bool) {
	d, ok := n.What.(byzantine.Decided)
	return d, ok && g.faulty[n.Node] == nil
}

func (g pbftGroup) sameDecisions(n sim.Notice, earlier []sim.Notice) error {
	d, ok := g.decision(n)
	for i := 0; ok && i < len(earlier); i++ {
		if e, ok := g.decision(earlier[i]); ok && e.Number == d.Number && e != d {
			return finding.Errorf("decision %d is %q at %s and %q at %s",
				d.Number, e.Value, finding.Node("replica", earlier[i].Node), d.Value, finding.Node("replica", n.Node))
		}
	}
	return nil
}

func (g pbftGroup) decidedOnce(n sim.Notice, earlier []sim.Notice) error {
	d, ok := g.decision(n)
	if !ok {
		return nil
	}
	proposed := g.faulty[d.Client] != nil // a faulty replica can propose anything in its own name
	for i := 1; i <= g.requests && !proposed; i++ {
		proposed = d.Value == nthProposal(d.Client, i).Value
	}
	if !proposed {
		return finding.Errorf("%s has decided %q, which %s did not propose",
			finding.Node("replica", n.Node), d.Value, finding.ID(d.Client))
	}
	for _, notice := range earlier {
		if e, ok := g.decision(notice); ok && e.Client == d.Client && e.Request == d.Request && e.Number != d.Number {
			return finding.Errorf("request %d of %s is both decision %d and decision %d",
				d.Request, finding.ID(d.Client), e.Number, d.Number)
		}
	}
	return nil
}

// trueResults compares results with decisions, in either order: a replica can reply, and crash
// before it notifies its program.
func (g pbftGroup) trueResults(n sim.Notice, earlier []sim.Notice) error {
	for _, other := range earlier {
		for _, pair := range [][2]sim.Notice{{n, other}, {other, n}} {
			a, ok := pair[0].What.(byzantine.Accepted)
			if !ok || g.faulty[pair[0].Node] != nil {
				continue
			}
			if d, ok := g.decision(pair[1]); ok && d.Number == a.Number && d.Value != a.Value {
				return finding.Errorf("%s has accepted %q as decision %d, which is %q at %s",
					finding.ID(pair[0].Node), a.Value, a.Number, d.Value, finding.Node("replica", pair[1].Node))
			}
		}
	}
	return nil
}

// unfinished returns nil if the clients are served and the honest replicas are level, not
// counting nodes that are down for good.
func (g pbftGroup) unfinished(w *sim.World) error {
	var highest uint64
	reached := map[machine.NodeID]uint64{}
	for _, n := range w.History() {
		if d, ok := g.decision(n); ok {
			reached[n.Node] = d.Number
			if !w.Gone(n.Node) {
				highest = max(highest, d.Number)
			}
		} else if a, ok := n.What.(byzantine.Accepted); ok {
			highest = max(highest, a.Number)
		} else if n.What == (sim.Crashed{}) {
			reached[n.Node] = 0
		}
	}
	for i, id := range w.Nodes() {
		switch {
		case w.Gone(id) || g.faulty[id] != nil:
		case i < g.clients:
			if done, _ := acceptedValues(w, id); done < g.requests {
				return finding.Errorf("%s has results for %d of %d requests", finding.ID(id), done, g.requests)
			}
		case reached[id] < highest:
			return finding.Errorf("%s has %d of %d decisions", finding.Node("replica", id), reached[id], highest)
		}
	}
	return nil
}
