package sim

import (
	"strconv"
	"strings"
	"testing"
	"time"

	"weensydb/machine"
)

// TestReact: a program asks again at each notice, and no more when its node is down.
func TestReact(t *testing.T) {
	s := &Scenario{
		Nodes: []machine.NodeID{"1", "2"}, New: func(machine.NodeID) machine.Machine { return probe{} }, End: 9 * time.Millisecond,
		React: func(w *World, n Notice) []Command {
			if n.Node == "1" && (n.What == "0" || n.What == Restarted{}) {
				return []Command{{After: 4 * time.Millisecond, Do: "go"}, {After: 5 * time.Millisecond, Node: "2", Do: "go"}}
			}
			return nil
		},
	}
	w := NewWorld(s)
	w.Replay(0, nil, nil)
	if one, two := told(w, "1"), told(w, "2"); one != "0:0 4:sent" || two != "0:0 5:sent 5:A 5:B 6:A 6:B" {
		t.Errorf("1 %s\n2 %s", one, two)
	}
	script, _ := s.Parse("crash 1 at 2ms for 1ms")
	w.Replay(0, script, nil)
	if one := told(w, "1"); one != "0:0 2:{} 3:{} 3:0 7:sent 7:sent" {
		t.Errorf("1 %s", one)
	}
}

// TestOrdered: on links that keep the order a delay holds up what comes after.
func TestOrdered(t *testing.T) {
	s := &Scenario{
		Nodes: []machine.NodeID{"1", "2"}, New: func(machine.NodeID) machine.Machine { return probe{} },
		Commands: []Command{{Node: "1", Do: "go"}}, End: 9 * time.Millisecond, Faults: Model{Ordered: true},
	}
	w := NewWorld(s)
	script, _ := s.Parse("delay 1->2 A 1 by 4ms; pause 2 at 1ms for 6ms")
	w.Replay(0, script, nil)
	if got := told(w, "2"); got != "0:0 7:A 7:B" {
		t.Error(got)
	}
}

// TestTally: what a run without faults costs is exact: three starts, four commands, a
// question and an answer for each, and a timer of each client that nobody needs.
func TestTally(t *testing.T) {
	w := NewWorld(counting(sound, Model{}))
	if f := w.Run(*seed); f != nil || w.Tally() != (Tally{Steps: 3 + 4 + 2*4 + 2, Messages: 2 * 4, Syncs: 4 + 4}) {
		t.Errorf("%+v, %v", w.Tally(), f)
	}
}

// hasty is a core without an end, or that writes to nobody.
type hasty struct{ probe }

func (hasty) Step(e machine.Event) machine.Effects {
	if e.Cmd != nil {
		return machine.Effects{Send: []machine.Msg{{To: "nobody"}}}
	}
	return machine.Effects{Timers: []machine.Timer{{Name: "now"}}}
}

// TestEnd: a run that does not end is a failure, and so is a message to nobody.
func TestEnd(t *testing.T) {
	s := &Scenario{Nodes: []machine.NodeID{"1"}, New: func(machine.NodeID) machine.Machine { return hasty{} }}
	if f := NewWorld(s).Run(0); f == nil || f.Invariant != "an end" {
		t.Error(f)
	}
	s.Commands = []Command{{Node: "1", Do: "go"}}
	if f := NewWorld(s).Run(0); f == nil || !strings.Contains(f.Error(), `unknown node "nobody"`) {
		t.Error(f)
	}
	steps := 0
	s.Done = func(*World) bool { steps++; return steps > 10 }
	s.Commands = nil
	if f := NewWorld(s).Run(0); f != nil {
		t.Error(f)
	}
}

// diary persists the time, and tells the next life how long ago that was.
type diary struct{ probe }

func (d diary) Clone() machine.Machine { return d }

func (diary) Step(e machine.Event) (out machine.Effects) {
	if len(e.Recovered) > 0 {
		then, _ := strconv.ParseInt(string(e.Recovered[0]), 10, 64)
		out.Notify = []any{e.Now - time.Duration(then)}
	}
	out.Persist = [][]byte{strconv.AppendInt(nil, int64(e.Now), 10)}
	return out
}

// TestClockOfALife: a time that was persisted means nothing in the next life, as on a
// real machine that has been started anew.
func TestClockOfALife(t *testing.T) {
	s := &Scenario{Nodes: []machine.NodeID{"1"}, New: func(machine.NodeID) machine.Machine { return diary{} }}
	script, _ := s.Parse("crash 1 at 2ms for 1ms")
	w := NewWorld(s)
	w.Replay(*seed, script, nil)
	last := w.History()[len(w.History())-1].What.(time.Duration)
	if last.Abs() < time.Second {
		t.Errorf("the clock went on while the node was down: %v", last)
	}
}
