package sim

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"weensydb/machine"
)

// probe tells its program all that happens to it. On a command it has every effect.
type probe struct{}

func (probe) Clone() machine.Machine { return probe{} }
func (probe) State() any             { return nil }

func (probe) Step(e machine.Event) (out machine.Effects) {
	switch {
	case e.Recovered != nil:
		out.Timers = []machine.Timer{{Name: "tick", After: 10 * time.Millisecond}}
		out.Notify = []any{fmt.Sprint(len(e.Recovered))}
	case e.Cmd != nil:
		out.Persist = [][]byte{{1}, {2}}
		out.Send = []machine.Msg{{To: "2", Kind: "A"}, {To: "2", Kind: "B"}}
		out.Notify = []any{"sent"}
	case e.Msg != nil:
		out.Notify = []any{e.Msg.Kind}
	default:
		out.Notify = []any{e.Timer}
	}
	return out
}

// TestFaults: what each fault does, seen by the programs of two nodes.
func TestFaults(t *testing.T) {
	s := &Scenario{
		Nodes: []machine.NodeID{"1", "2"}, New: func(machine.NodeID) machine.Machine { return probe{} },
		Commands: []Command{{After: 3 * time.Millisecond, Node: "1", Do: "go"}}, End: 50 * time.Millisecond,
	}
	for _, c := range []struct{ script, one, two string }{
		{"", "0:0 3:sent 10:tick", "0:0 4:A 4:B 10:tick"},
		{"lose 1->2 A 1", "0:0 3:sent 10:tick", "0:0 4:B 10:tick"},
		{"lose 1->2 A 2; lose 2->1 A 1", "0:0 3:sent 10:tick", "0:0 4:A 4:B 10:tick"},
		{"delay 1->2 A 1 by 3ms", "0:0 3:sent 10:tick", "0:0 4:B 7:A 10:tick"},
		{"repeat 1->2 A 1 by 3ms", "0:0 3:sent 10:tick", "0:0 4:A 4:B 7:A 10:tick"},
		{"lose 1->2 A 1; repeat 1->2 A 1 by 3ms", "0:0 3:sent 10:tick", "0:0 4:B 7:A 10:tick"},
		{"crash 1 at 2ms", "0:0 2:{}", "0:0 10:tick"},
		{"crash 1 at 2ms for 3ms", "0:0 2:{} 5:{} 5:0 5:sent 15:tick", "0:0 6:A 6:B 10:tick"}, // the command waits
		{"crash 2 at 2ms for 3ms", "0:0 3:sent 10:tick", "0:0 2:{} 5:{} 5:0 15:tick"},         // the messages do not
		{"crash 1 after event 2 for 3ms", "0:0 3:{} 6:{} 6:0 16:tick", "0:0 10:tick"},
		{"crash 1 after step 2 for 3ms", "0:0 3:{} 6:{} 6:0 16:tick", "0:0 10:tick"},
		{"crash 1 after persist 1 for 3ms", "0:0 3:{} 6:{} 6:1 16:tick", "0:0 10:tick"}, // the second one is torn
		{"crash 1 after persist 2 for 3ms", "0:0 3:{} 6:{} 6:2 16:tick", "0:0 10:tick"},
		{"crash 1 after send 1 for 3ms", "0:0 3:{} 6:{} 6:2 16:tick", "0:0 4:A 10:tick"},
		{"crash 1 after send B 1 for 3ms", "0:0 3:{} 6:{} 6:2 16:tick", "0:0 4:A 4:B 10:tick"},
		{"crash 1 after notify 2 for 3ms", "0:0 3:sent 3:{} 6:{} 6:2 16:tick", "0:0 4:A 4:B 10:tick"},
		{"lie 1 at 0s for 5ms; crash 1 at 6ms for 1ms", "0:0 3:sent 6:{} 7:{} 7:0 17:tick", "0:0 4:A 4:B 10:tick"},
		{"lie 1 at 0s for 2ms; crash 1 at 6ms for 1ms", "0:0 3:sent 6:{} 7:{} 7:2 17:tick", "0:0 4:A 4:B 10:tick"},
		{"pause 2 at 1ms for 19ms", "0:0 3:sent 10:tick", "0:0 20:tick 20:A 20:B"},
		{"pause 2 at 1ms", "0:0 3:sent 10:tick", "0:0"},
		{"cut 1->2 at 1ms for 1ms", "0:0 3:sent 10:tick", "0:0 4:A 4:B 10:tick"},
		{"cut 1->2 at 1ms for 4ms", "0:0 3:sent 10:tick", "0:0 10:tick"},
		{"cut 2->1 at 1ms", "0:0 3:sent 10:tick", "0:0 4:A 4:B 10:tick"},
		{"cut 2<->* at 1ms", "0:0 3:sent 10:tick", "0:0 10:tick"},
		{"clog 1->2 at 1ms for 4ms", "0:0 3:sent 10:tick", "0:0 6:A 6:B 10:tick"},
		// Rows 5 to 9 are the step of the command: command, sync, send A, send B, notice.
		{"crash 1 after row 5", "0:0 3:{}", "0:0 10:tick"},
		{"crash 1 after row 6 for 3ms", "0:0 3:{} 6:{} 6:2 16:tick", "0:0 10:tick"},
		{"crash 1 after row 7", "0:0 3:{}", "0:0 4:A 10:tick"},
		{"cut 1->2 after row 7", "0:0 3:sent 10:tick", "0:0 4:A 10:tick"},
		{"pause 1 after row 5", "0:0 3:sent", "0:0 4:A 4:B 10:tick"}, // it finishes its step
		{"pause 2 after row 11 for 2ms", "0:0 3:sent 10:tick", "0:0 4:A 6:B 10:tick"},
		{"crash 2 after row 1", "0:0 3:sent 10:tick", "0:{}"}, // as soon as it has started
		{"crash 2 after row 99", "0:0 3:sent 10:tick", "0:0 4:A 4:B 10:tick"},
		{"drift 2 by 25%", "0:0 3:sent 10:tick", "0:0 4:A 4:B 8:tick"},
	} {
		script, err := s.Parse(c.script)
		if err != nil {
			t.Fatal(err)
		}
		w := NewWorld(s)
		if f := w.Replay(0, script, nil); f != nil {
			t.Error(f)
		}
		if one, two := told(w, "1"), told(w, "2"); one != c.one || two != c.two {
			t.Errorf("%s:\n 1 %s\nwant %s\n 2 %s\nwant %s", c.script, one, c.one, two, c.two)
		}
	}
}

// told returns what the program of a node was told, each with its time in ms.
func told(w *World, id machine.NodeID) string {
	var all []string
	for _, n := range w.History() {
		if n.Node == id {
			all = append(all, fmt.Sprintf("%d:%v", n.Time.Milliseconds(), n.What))
		}
	}
	return strings.Join(all, " ")
}

// TestModel: each field of a Model gives its faults, and those alone; all but deaths
// have healed when it is calm.
func TestModel(t *testing.T) {
	for want, m := range map[Verb]Model{
		Lose: {Loss: 1}, Repeat: {Repeat: 1}, Delay: {Delay: time.Second}, Drift: {Drift: 0.5}, Crash: {Crashes: 3},
		Pause: {Pauses: 3}, Cut: {Cuts: 3}, Clog: {Clogs: 3}, Lie: {Lies: 3}, "": {Ordered: true},
	} {
		s := counting(sound, m)
		s.Invariants = nil
		w, found := NewWorld(s), 0
		for seed := range uint64(200) {
			w.Run(seed)
			for _, f := range w.script {
				found++
				if f.Do != want {
					t.Fatalf("%+v: %s", m, f)
				}
				if f.At+f.For > s.calm() || f.For == 0 && f.Do != Lose && f.Do != Drift {
					t.Fatalf("%s does not heal before %v", f, s.calm())
				}
			}
		}
		if found == 0 && want != "" {
			t.Errorf("%+v: no faults", m)
		}
	}
}
