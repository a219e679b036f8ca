package exercise

import (
	"fmt"
	"math/rand/v2"

	"weensydb/sim"
)

const stamp = "stamp"

func lamport() Exercise {
	return Exercise{Name: "lamport", Title: "Lamport clocks", nodes: 3, notices: []string{stamp}, causes: lamportCauses(), stages: []stage{
		{"no faults", sim.Model{}, lamportRun},
		{"lost, late and duplicate messages", sim.Model{Loss: 0.2, Repeat: 0.3, Delay: 20 * ms}, lamportRun},
		{"crashes", sim.Model{Delay: 20 * ms, Crashes: 3}, lamportRun},
	}}
}

func lamportRun(r *run, random *rand.Rand) {
	for range 12 {
		if from, to := 1+random.IntN(3), 1+random.IntN(3); from == to {
			r.command(upTo(random, 20), from, "local", 0)
		} else {
			r.command(upTo(random, 20), from, "send", to)
		}
	}
	r.Invariants = []sim.Invariant{
		{Name: "each event gets one timestamp", Step: eachStep(func(n *node) error {
			if (n.event.Cmd != nil || n.event.Msg != nil) && len(n.Notify) != 1 {
				return fmt.Errorf("node %s reported %d", n.id, len(n.Notify))
			}
			return nil
		})},
		{Name: "only the command send sends a message", Step: eachStep(func(n *node) error {
			asked := n.event.Cmd != nil && n.command.Name == "send"
			if asked && (len(n.Send) != 1 || n.Send[0].To != n.command.Value) {
				return fmt.Errorf("node %s did not send exactly one, to node %d", n.id, n.command.Value)
			} else if !asked && len(n.Send) > 0 {
				return fmt.Errorf("node %s sent one without it", n.id)
			}
			return nil
		})},
		{Name: "a node's timestamps increase", Always: eachNotice(func(_ *sim.World, n notice, earlier []notice) error {
			for _, e := range earlier {
				if e.node == n.node && e.Value >= n.Value {
					return fmt.Errorf("node %s reported %d after %d", n.node, n.Value, e.Value)
				}
			}
			return nil
		}, stamp)},
		{Name: "a receive is later than its send", Step: eachStep(func(n *node) error {
			if m := n.event.Msg; m != nil && n.timestamp() <= int(m.Clock) {
				return fmt.Errorf("node %s received at %d what node %s sent at %d", n.id, n.timestamp(), m.From, int(m.Clock))
			}
			return nil
		})},
	}
}

func lamportCauses() []cause {
	return []cause{
		{"each event gets one timestamp", nil, "A handler returns without the notice stamp, or gives it twice."},
		{"only the command send sends a message", nil, "The message does not go to the node in the command's value, or another event sends one too."},
		{"a node's timestamps increase", restartedSinceStamp, "The clock is not logged at every tick, or not recovered from the last record."},
		{"a node's timestamps increase", nil, "An event does not advance the clock, or a message sets it back."},
		{"a receive is later than its send", nil, "Check that the message carries the timestamp of its send, and that the clock advances beyond it on arrival."},
	}
}

// restartedSinceStamp reports whether the last timestamp is its node's first after a crash.
func restartedSinceStamp(e evidence) bool {
	last := e.last()
	return !e.has(func(s *reaction) bool {
		return s != last && s.Node == last.Node && len(s.notices) > 0 && !e.crashedBetween(s, last)
	})
}
