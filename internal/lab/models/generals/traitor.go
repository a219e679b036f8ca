package generals

import "weensydb/machine"

// A Lie is what a traitor sends in place of one message: no order, one, or both.
type Lie []Order

// Lies returns all that there are. A malformed or late message has the effect of silence.
func Lies() []Lie { return []Lie{{Attack}, {Retreat}, {}, {Attack, Retreat}} }

// Traitor runs a loyal general, and replaces each of its messages by a lie. With signed messages he
// renews his own signature, but cannot renew those of the others.
type Traitor struct {
	Loyal machine.Machine
	Lies  []Lie // for consecutive messages; they repeat
	Keys  Keys  // for signed messages

	told int
}

// Step implements machine.Machine.
func (t *Traitor) Step(e machine.Event) (out machine.Effects) {
	if e.Recovered != nil {
		out.Notify = []any{"is a traitor"}
	}
	for _, m := range t.Loyal.Step(e).Send {
		for _, order := range t.Lies[t.told%len(t.Lies)] {
			r, _ := decode(&m) // a loyal general's messages are well-formed
			r.Order = order
			if n := len(r.Signatures); n > 0 {
				r.Signatures = r.Signatures[:n-1]
				r = t.Keys.sign(r)
			}
			out.Send = append(out.Send, r.message(m.To))
		}
		t.told++
	}
	return out
}

// State implements machine.Machine.
func (t *Traitor) State() any {
	return struct {
		State string `json:"state"`
	}{"TRAITOR"}
}

// Clone implements machine.Machine.
func (t *Traitor) Clone() machine.Machine {
	clone := *t
	clone.Loyal = t.Loyal.Clone()
	return &clone
}
