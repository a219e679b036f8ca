// Package faulty turns honest protocol cores into Byzantine ones, without knowing their protocol.
package faulty

import (
	"slices"
	"strings"

	"weensydb/machine"
)

// Silent ignores every event.
type Silent struct{}

// Step implements machine.Machine.
func (Silent) Step(machine.Event) machine.Effects { return machine.Effects{} }

// State implements machine.Machine.
func (Silent) State() any { return map[string]string{"role": "silent"} }

// Clone implements machine.Machine.
func (s Silent) Clone() machine.Machine { return s }

// A Replayer follows the protocol, and also sends a copy of each new message of some kinds to
// the other nodes.
type Replayer struct {
	machine.Machine
	Kinds []string
	To    []machine.NodeID

	seen []string // bodies
}

// Step implements machine.Machine.
func (r *Replayer) Step(e machine.Event) machine.Effects {
	out := r.Machine.Step(e)
	messages := slices.Clone(out.Send)
	if e.Msg != nil {
		messages = append(messages, *e.Msg)
	}
	for _, m := range messages {
		if slices.Contains(r.Kinds, m.Kind) && !slices.Contains(r.seen, string(m.Body)) {
			r.seen = append(r.seen, string(m.Body))
			for _, to := range r.To {
				out.Send = append(out.Send, machine.Msg{To: to, Kind: m.Kind, Body: slices.Clone(m.Body)})
			}
		}
	}
	return out
}

// Clone implements machine.Machine.
func (r *Replayer) Clone() machine.Machine {
	return &Replayer{r.Machine.Clone(), r.Kinds, r.To, slices.Clone(r.seen)}
}

// Twins are two honest cores with one identity, each of which talks to different nodes. Together
// they equivocate. (Bano et al., Twins: BFT Systems Made Robust, 2021.) They keep no log, so a
// restart also makes them forget their votes.
type Twins struct {
	Cores [2]machine.Machine
	Peers [2][]machine.NodeID // a node in both lists must be a pair of twins too
}

var twinNames = [2]string{"a", "b"}

// Step implements machine.Machine. Timers and the kinds of messages between two pairs of twins
// carry the name of the twin, so that each talks only to its namesake.
func (t *Twins) Step(e machine.Event) (all machine.Effects) {
	for i, core := range t.Cores {
		suffix := "/" + twinNames[i]
		own, ok := t.eventFor(i, suffix, e)
		if !ok {
			continue
		}
		out := core.Step(own)
		for _, m := range out.Send {
			if slices.Contains(t.Peers[i], m.To) {
				if slices.Contains(t.Peers[1-i], m.To) {
					m.Kind += suffix
				}
				all.Send = append(all.Send, m)
			}
		}
		for _, timer := range out.Timers {
			all.Timers = append(all.Timers, machine.Timer{Name: timer.Name + suffix, After: timer.After})
		}
	}
	return all
}

// eventFor returns an event as twin i sees it, or false if it is for the other twin.
func (t *Twins) eventFor(i int, suffix string, e machine.Event) (_ machine.Event, ok bool) {
	switch {
	case e.Timer != "":
		e.Timer, ok = strings.CutSuffix(e.Timer, suffix)
		return e, ok
	case e.Msg != nil:
		m := *e.Msg
		m.Kind, ok = strings.CutSuffix(m.Kind, suffix)
		e.Msg = &m
		return e, ok || !slices.Contains(t.Peers[1-i], m.From) && slices.Contains(t.Peers[i], m.From)
	}
	return e, true
}

// State implements machine.Machine.
func (t *Twins) State() any {
	return map[string]any{"twin " + twinNames[0]: t.Cores[0].State(), "twin " + twinNames[1]: t.Cores[1].State()}
}

// Clone implements machine.Machine.
func (t *Twins) Clone() machine.Machine {
	return &Twins{[2]machine.Machine{t.Cores[0].Clone(), t.Cores[1].Clone()}, t.Peers}
}
