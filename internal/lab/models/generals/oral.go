package generals

import (
	"maps"
	"strings"

	"weensydb/machine"
)

// Oral is a general in the algorithm OM(m). A receiver knows who sent a message, but cannot prove
// that to anyone else.
//
// In round 1 the commander sends his order. In each later round, every lieutenant relays all that he
// received in the previous one. After round m+1 he takes majorities, from the longest paths up.
type Oral struct {
	Ended   int            `json:"rounds_ended"`
	Heard   map[path]Order `json:"heard,omitempty"`
	Decided Order          `json:"decided,omitempty"`

	army Army
	id   machine.NodeID
}

// NewOral returns the commander or a lieutenant.
func NewOral(army Army, id machine.NodeID) *Oral {
	return &Oral{Heard: map[path]Order{}, army: army, id: id}
}

// Step gives the order, or ends a round. A lieutenant relays what he has heard after each of the
// first m rounds, and decides by majority after the last.
func (g *Oral) Step(e machine.Event) (out machine.Effects) {
	switch cmd := e.Cmd.(type) {
	case Give:
		g.army.broadcast(&out, report{Order: cmd.Order, Path: direct})
	case EndRound:
		if g.Ended = cmd.Round; g.Ended <= g.army.M {
			g.relay(&out, direct)
		} else {
			votes := g.votes(direct)
			g.Decided = decide(&out, majority(votes), reason(votes))
		}
	}
	if e.Msg != nil {
		if r, ok := g.army.receive(&out, e.Msg, g.Ended); ok && g.Heard[r.Path] == "" {
			g.Heard[r.Path] = r.Order
		}
	}
	return out
}

// heard returns the order that arrived by a path, or the default.
func (g *Oral) heard(p path) Order {
	if order, ok := g.Heard[p]; ok {
		return order
	}
	return Retreat
}

// relay passes on the order of every path that begins with p and belongs to the round that just ended.
func (g *Oral) relay(out *machine.Effects, p path) {
	if p.round() == g.Ended {
		g.army.broadcast(out, report{Order: g.heard(p), Path: p.then(g.id)})
		return
	}
	for _, other := range g.army.Lieutenants {
		if other != g.id && !p.has(other) {
			g.relay(out, p.then(other))
		}
	}
}

// votes returns the evidence of what the last general of p sent: the message that arrived here, and
// for every other receiver the majority of what he is said to have received.
func (g *Oral) votes(p path) []Order {
	votes := []Order{g.heard(p)}
	for _, other := range g.army.Lieutenants {
		if p.round() <= g.army.M && other != g.id && !p.has(other) {
			votes = append(votes, majority(g.votes(p.then(other))))
		}
	}
	return votes
}

// majority returns the order that has more than half of the votes. After a tie it returns the
// default, RETREAT.
func majority(votes []Order) Order {
	if 2*attacks(votes) > len(votes) {
		return Attack
	}
	return Retreat
}

func attacks(votes []Order) (n int) {
	for _, vote := range votes {
		if vote == Attack {
			n++
		}
	}
	return n
}

// reason explains the result of majority.
func reason(votes []Order) string {
	if 2*attacks(votes) == len(votes) {
		return "the default, after a tie of " + join(votes)
	}
	return "majority of " + join(votes)
}

func join(orders []Order) string {
	words := make([]string, len(orders))
	for i, order := range orders {
		words[i] = string(order)
	}
	return strings.Join(words, ", ")
}

// State implements machine.Machine.
func (g *Oral) State() any { return g.Clone() }

// Clone implements machine.Machine.
func (g *Oral) Clone() machine.Machine {
	clone := *g
	clone.Heard = maps.Clone(g.Heard)
	return &clone
}
