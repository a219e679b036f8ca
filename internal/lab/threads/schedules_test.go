package threads

import (
	"slices"
	"strings"
	"testing"
)

func schedulesOf(name string) *Schedules {
	example := Examples[name]
	return example.New(example.Small).Schedules()
}

// TestSchedulesFindFailures checks that the student can break exactly the faulty programs.
func TestSchedulesFindFailures(t *testing.T) {
	for name, example := range Examples {
		if strings.HasPrefix(name, "mailbox/") { // no lesson shows their many states
			continue
		}
		states := schedulesOf(name).States
		fails := slices.ContainsFunc(states, func(s Snapshot) bool { return s.Failure != "" })
		if fails != (example.Violates != "") {
			t.Errorf("%s: a failure among its %d states is %t", name, len(states), fails)
		}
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
