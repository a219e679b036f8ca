package lab_test

import (
	"context"
	"errors"
	"fmt"

	"weensydb/machine"
	"weensydb/sim"
)

// A general attacks when he knows that the other one agrees.
type general struct{ Attacks bool }

func (g *general) Step(e machine.Event) (out machine.Effects) {
	switch {
	case e.Cmd != nil:
		out.Send = []machine.Msg{{To: "ben", Kind: "ATTACK"}}
	case e.Msg != nil && e.Msg.Kind == "ATTACK":
		g.Attacks = true
		out.Send = []machine.Msg{{To: e.Msg.From, Kind: "AGREED"}}
	case e.Msg != nil && e.Msg.Kind == "AGREED":
		g.Attacks = true
	}
	return out
}

func (g *general) State() any             { return *g }
func (g *general) Clone() machine.Machine { clone := *g; return &clone }

// Two generals can win together only, and their messengers may be caught.
func Example() {
	generals := &sim.Scenario{
		Title:    "two generals",
		Nodes:    []machine.NodeID{"ann", "ben"},
		New:      func(machine.NodeID) machine.Machine { return new(general) },
		Commands: []sim.Command{{Node: "ann", Do: "attack at dawn"}},
		Faults:   sim.Model{Loss: 0.5},
		Invariants: []sim.Invariant{{Name: "both or none", Finally: func(w *sim.World) error {
			if w.Core("ann").(*general).Attacks != w.Core("ben").(*general).Attacks {
				return errors.New("one attacks alone")
			}
			return nil
		}}},
	}
	found := sim.Search{Scenario: generals, First: 1, Runs: 1000}.Run(context.Background())
	fmt.Println(found.First.Reason)
	fmt.Print(found.First.Script)
	// Output:
	// one attacks alone
	// lose ben->ann AGREED 1
}
