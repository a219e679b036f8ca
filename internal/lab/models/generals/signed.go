package generals

import (
	"slices"

	"weensydb/machine"
)

// Keys are one general's private key and everyone's public keys.
type Keys struct {
	Sign   func(text string) []byte
	Verify func(signer machine.NodeID, text string, signature []byte) bool
}

// statement is the text that the last general of a path signs.
func statement(order Order, p path) string { return string(order) + " " + string(p) }

// sign appends the signature of the last general of the report's path.
func (k Keys) sign(r report) report {
	r.Signatures = append(slices.Clip(r.Signatures), k.Sign(statement(r.Order, r.Path)))
	return r
}

// authentic reports whether every general of the path has signed the order.
func (k Keys) authentic(r report) bool {
	generals, p := r.Path.generals(), direct
	if len(r.Signatures) != len(generals) {
		return false
	}
	for i, general := range generals {
		if i > 0 {
			p = p.then(machine.NodeID(general))
		}
		if !k.Verify(machine.NodeID(general), statement(r.Order, p), r.Signatures[i]) {
			return false
		}
	}
	return true
}

// Signed is a general in the algorithm SM(m).
//
// The commander signs his order. A lieutenant who receives an order that is new to him adds his
// signature and relays it in the next round. After round m+1 he obeys if he holds exactly one
// order. Two orders prove that the commander is a traitor.
type Signed struct {
	Ended   int     `json:"rounds_ended"`
	Orders  []Order `json:"orders,omitempty"` // authentic ones, sorted
	Decided Order   `json:"decided,omitempty"`

	fresh []report // to relay in the next round
	army  Army
	id    machine.NodeID
	keys  Keys
}

// NewSigned returns the commander or a lieutenant.
func NewSigned(army Army, id machine.NodeID, keys Keys) *Signed {
	return &Signed{army: army, id: id, keys: keys}
}

// Step implements machine.Machine.
func (g *Signed) Step(e machine.Event) (out machine.Effects) {
	switch cmd := e.Cmd.(type) {
	case Give:
		g.army.broadcast(&out, g.keys.sign(report{Order: cmd.Order, Path: direct}))
	case EndRound:
		g.endRound(&out, cmd.Round)
	}
	if e.Msg != nil {
		g.receive(&out, e.Msg)
	}
	return out
}

func (g *Signed) receive(out *machine.Effects, m *machine.Msg) {
	switch r, ok := g.army.receive(out, m, g.Ended); {
	case !ok || slices.Contains(g.Orders, r.Order):
	case !g.keys.authentic(r):
		out.Notify = append(out.Notify, "rejects "+m.Kind+" from "+string(m.From)+": invalid signature")
	default:
		g.Orders = append(g.Orders, r.Order)
		slices.Sort(g.Orders)
		if r.Path.round() <= g.army.M {
			g.fresh = append(g.fresh, r)
		}
	}
}

func (g *Signed) endRound(out *machine.Effects, round int) {
	for _, r := range g.fresh {
		r.Path = r.Path.then(g.id)
		g.army.broadcast(out, g.keys.sign(r))
	}
	g.Ended, g.fresh = round, nil
	switch {
	case round <= g.army.M:
	case len(g.Orders) == 0:
		g.Decided = decide(out, Retreat, "no signed order")
	case len(g.Orders) == 1:
		g.Decided = decide(out, g.Orders[0], "the only signed order")
	default:
		g.Decided = decide(out, Retreat, "the commander signed both orders")
	}
}

// State implements machine.Machine.
func (g *Signed) State() any { return g.Clone() }

// Clone implements machine.Machine.
func (g *Signed) Clone() machine.Machine {
	clone := *g
	clone.Orders, clone.fresh = slices.Clone(g.Orders), slices.Clone(g.fresh)
	return &clone
}
