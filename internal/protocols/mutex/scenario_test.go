package mutex_test

import (
	"fmt"
	"math"
	"slices"
	"time"

	"weensydb/internal/protocols/mutex"
	"weensydb/machine"
	"weensydb/sim"
)

// The scenarios of this package. They use what is exported, so that they can move.

const (
	counter = "counter" // the lock of all scenarios
	lease   = 20 * time.Millisecond
)

// A node of both algorithms says whether it holds a lock at a time of its clock.
type holder interface {
	machine.Machine
	Holds(lock string, now time.Duration) bool
}

func names(n int) []machine.NodeID {
	return []machine.NodeID{"1", "2", "3", "4", "5", "6", "7"}[:n]
}

func classic(n int) *sim.Scenario {
	s := &sim.Scenario{
		Title: "Ricart-Agrawala", Nodes: names(n), End: time.Second,
		New: func(id machine.NodeID) machine.Machine { return mutex.NewClassic(id, names(n)) },
	}
	s.Invariants = []sim.Invariant{oneHolder(s.Nodes), fencesGrow, allEnter(s)}
	return s
}

func views(n int) *sim.Scenario {
	s := classic(n)
	s.Title = "Ricart-Agrawala with views"
	s.New = func(id machine.NodeID) machine.Machine { return &strict{mutex.NewMember(id, names(n), lease), nobody} }
	return s
}

// strict is a Member that panics if its program does not hear of each lock that it gets,
// and of each that it loses without giving it back.
type strict struct {
	holder
	told uint64 // who has the lock, as far as the program knows
}

func (s *strict) Clone() machine.Machine { return &strict{s.holder.Clone().(holder), s.told} }

func (s *strict) Step(e machine.Event) machine.Effects {
	if r, ok := e.Cmd.(mutex.Release); ok && s.told == r.Caller {
		s.told = nobody
	}
	out := s.holder.Step(e)
	for _, n := range out.Notify {
		switch n := n.(type) {
		case mutex.Granted:
			if s.told != nobody {
				panic(fmt.Sprintf("%d gets the lock of %d", n.Caller, s.told))
			}
			s.told = n.Caller
		case mutex.Lost:
			if s.told == n.Caller {
				s.told = nobody
			}
		}
	}
	if held := s.held(); held != s.told {
		panic(fmt.Sprintf("%d holds the lock, and the program was told of %d", held, s.told))
	}
	return out
}

const nobody = math.MaxUint64

// held returns who holds the lock, as far as the node knows.
func (s *strict) held() uint64 {
	for _, l := range s.State().(mutex.MemberState).Locks {
		if l.State == mutex.Held {
			return l.Caller
		}
	}
	return nobody
}

// contend has every program enter again and again. It waits for 5 ms every third
// time, and then tries anew.
func contend(s *sim.Scenario) *sim.Scenario {
	for _, id := range s.Nodes {
		s.Commands = append(s.Commands, sim.Command{Node: id, Do: mutex.Acquire{Lock: counter}})
	}
	s.React = func(w *sim.World, n sim.Notice) []sim.Command {
		caller := uint64(len(w.History())) * 2 // nobody else has it
		hold := []time.Duration{time.Millisecond, 3 * time.Millisecond, 2 * lease}[caller/2%3]
		switch what := n.What.(type) {
		case mutex.Granted:
			commands := []sim.Command{
				{After: hold, Do: mutex.Release{Lock: counter, Caller: what.Caller}},
				{After: hold + time.Millisecond, Do: mutex.Acquire{Lock: counter, Caller: caller}},
			}
			if caller%3 == 0 {
				commands = append(commands, sim.Command{After: hold + 6*time.Millisecond, Do: mutex.Release{Lock: counter, Caller: caller}},
					sim.Command{After: hold + 7*time.Millisecond, Do: mutex.Acquire{Lock: counter, Caller: caller + 1}})
			}
			return commands
		case mutex.Lost:
			if what.Why != mutex.ErrLost {
				return nil // it waits already
			}
		case sim.Restarted:
		default:
			return nil
		}
		return []sim.Command{{After: time.Millisecond, Do: mutex.Acquire{Lock: counter, Caller: caller}}}
	}
	return s
}

func oneHolder(nodes []machine.NodeID) sim.Invariant {
	return sim.Invariant{Name: "M1 one holder", Always: func(w *sim.World) error {
		var holders []machine.NodeID
		for _, id := range nodes {
			if h, up := w.Core(id).(holder); up && h.Holds(counter, w.Clock(id)) {
				holders = append(holders, id)
			}
		}
		if len(holders) > 1 {
			return fmt.Errorf("%v hold the lock", holders)
		}
		return nil
	}}
}

var fencesGrow = sim.Invariant{Name: "M2 fences grow", Always: func(w *sim.World) error {
	last := uint64(0)
	for _, n := range slices.Backward(w.History()) {
		g, ok := n.What.(mutex.Granted)
		switch {
		case !ok:
		case last == 0:
			last = g.Fence
		case g.Fence >= last:
			return fmt.Errorf("fence %d after %d", last, g.Fence)
		default:
			return nil
		}
	}
	return nil
}}

// allEnter wants everybody who is up to have entered shortly before the end.
func allEnter(s *sim.Scenario) sim.Invariant {
	return sim.Invariant{Name: "M3 all enter in the end", Finally: func(w *sim.World) error {
		entered := map[machine.NodeID]time.Duration{}
		for _, n := range w.History() {
			if _, ok := n.What.(mutex.Granted); ok {
				entered[n.Node] = n.Time
			}
		}
		for _, id := range s.Nodes {
			if w.Core(id) != nil && entered[id] < s.End-10*lease {
				return fmt.Errorf("%s has not entered since %v", id, entered[id])
			}
		}
		return nil
	}}
}
