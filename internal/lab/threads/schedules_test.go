package threads

import (
	"slices"
	"strings"
	"testing"

	"weensydb/sim"
)

func schedulesOf(name string) *Schedules {
	example := Examples[name]
	return example.New(example.Small).Schedules()
}

// TestSchedulesFindFailures checks that the student can break exactly the faulty programs,
// with the schedules that the simulator has.
func TestSchedulesFindFailures(t *testing.T) {
	for name, example := range Examples {
		if strings.HasPrefix(name, "mailbox/") { // no lesson shows their many states
			continue
		}
		states := schedulesOf(name).States
		for seed := range uint64(10) {
			followRandomRun(t, name, states, seed)
		}
		fails := slices.ContainsFunc(states, func(s Snapshot) bool { return s.Failure != "" })
		if fails != (example.Violates != "") {
			t.Errorf("%s: a failure among its %d states is %t", name, len(states), fails)
		}
	}
}

// followRandomRun checks that a run of the simulator is a path through the states, with the same verdict.
func followRandomRun(t *testing.T, name string, states []Snapshot, seed uint64) {
	t.Helper()
	example := Examples[name]
	scenario := example.New(example.Small).World()
	world := sim.NewWorld(scenario)
	world.Run(seed)
	run, failure := scenario.Trace(seed, world.Script())
	state, turns := states[0], Turns(run.Events)
	for i, turn := range turns {
		if state.Failure != "" { // the simulator notices it only when the reply arrives
			break
		}
		if state.Next[turn-1] == 0 {
			t.Fatalf("%s: the last turn of %v is not possible", name, turns[:i+1])
		}
		state = states[state.Next[turn-1]]
	}
	isOver := slices.Max(state.Next) == 0
	if !isOver || (state.Failure != "") != (failure != nil) {
		t.Fatalf("%s after %v: the state is %+v, and the simulator reports %v", name, turns, state, failure)
	}
}

func TestSchedules(t *testing.T) {
	for _, c := range []struct {
		name, turns, failure string
		cells                []int
	}{
		{"sync/lost-update", "1122", "", []int{2}},
		{"sync/lost-update", "1212", "counter: 1, expected 2 (1 lost)", []int{1}},
		{"philosophers/naive", "12312", "", []int{1, 2, 3, 0}},
		{"philosophers/naive", "123123", "deadlock on the cycle fork 1 -> fork 2 -> fork 3 -> fork 1", []int{1, 2, 3, 0}},
		{"philosophers/naive", "112111", "", []int{0, 2, 0, 1}}, // the waiting thread gets the fork
	} {
		all := schedulesOf(c.name)
		state := all.States[0]
		for _, turn := range c.turns {
			state = all.States[state.Next[turn-'1']]
		}
		if state.Failure != c.failure || !slices.Equal(state.Cells, c.cells) {
			t.Errorf("%s after %s: %+v", c.name, c.turns, state)
		}
	}
}

func TestTurnRunsOneLine(t *testing.T) {
	all := schedulesOf("sync/lost-update")
	first := all.States[0]
	second := all.States[first.Next[0]]
	load, store := all.Positions[first.Threads[0]], all.Positions[second.Threads[0]]
	if len(load.Stack) != 1 || !slices.Equal(store.Stack, []Line{{"counter.go", load.Stack[0].Number + 1}}) {
		t.Errorf("thread 1 goes from %+v to %+v", load, store)
	}
	if second.Threads[1] != first.Threads[1] {
		t.Error("thread 2 has moved too")
	}
}

// TestStoppedIsNotFinished checks that only a thread that violates an invariant is marked as stopped.
func TestStoppedIsNotFinished(t *testing.T) {
	all := schedulesOf("sync/check-then-use")
	for _, state := range all.States {
		stopped := all.Positions[state.Threads[0]].Stopped || all.Positions[state.Threads[1]].Stopped
		if stopped != (state.Failure != "") {
			t.Errorf("%+v: stopped is %v", state, stopped)
		}
	}
}
