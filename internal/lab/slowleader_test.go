package lab

import (
	"encoding/json"
	"slices"
	"strings"
	"testing"
	"time"

	"weensydb/internal/testutil"
	"weensydb/trace"
)

// eventsFrom returns the events from the first that has a text.
func eventsFrom(t *testing.T, events []trace.Event, text string) []trace.Event {
	t.Helper()
	i := slices.IndexFunc(events, hasText(text))
	if i < 0 {
		t.Fatalf("no event has %q", text)
	}
	return events[i:]
}

func hasText(text string) func(trace.Event) bool {
	return func(e trace.Event) bool { return strings.Contains(e.String(), text) }
}

func TestSlowLeaderHandsOver(t *testing.T) {
	stuck := eventsFrom(t, namedLesson(t, "raft/slow-leader").Events, "set x=2: received")
	handover := eventsFrom(t, stuck, "sends TIMEOUT_NOW")
	heartbeats := 0
	for _, e := range stuck[:len(stuck)-len(handover)] {
		if e.Kind == trace.Receive && e.Message.Kind == "HEARTBEAT" {
			heartbeats++
		}
		if raw, ok := e.State.(json.RawMessage); ok {
			var state struct{ Commit int }
			testutil.Must(t, json.Unmarshal(raw, &state))
			if state.Commit != 4 {
				t.Errorf("node %s has commit %d at %v", e.Node, state.Commit, e.Time)
			}
		}
	}
	if took := handover[0].Time - stuck[0].Time; took < 4*time.Second || heartbeats < 2*int(took/(100*time.Millisecond)) {
		t.Errorf("%d heartbeats arrive in %v", heartbeats, took)
	}
	for _, never := range []string{"PREVOTE", "x=2: stored", "x=3: stored"} { // an election timeout begins with PREVOTE
		if slices.ContainsFunc(stuck, hasText(never)) {
			t.Errorf("the run has %q", never)
		}
	}
	stored := eventsFrom(t, handover, "stored")[0]
	if took := stored.Time - handover[0].Time; stored.Node != "1" || took > 100*time.Millisecond {
		t.Errorf("node %s stores a write %v after the handover", stored.Node, took)
	}
}

// TestSlowLeaderStays: one follower is no majority, so the writes wait until the congestion ends.
func TestSlowLeaderStays(t *testing.T) {
	s := *scenarioNamed(t, "raft/slow-leader")
	s.Faults = "crash 2 at 3s"
	run, failure := lesson(t, &s)
	if stored := eventsFrom(t, run.Events, "x=2: stored")[0]; failure != nil || stored.Time < 9*time.Second {
		t.Errorf("the write is stored at %v, and the run ends with %v", stored.Time, failure)
	}
}

func TestSlownessMutants(t *testing.T) {
	testutil.SoakOnly(t)
	t.Parallel()
	testutil.CatchMutants(t, "../..", []testutil.Mutant{
		{Name: "a slow leader stays", Test: "TestSlowLeaderHandsOver", File: "internal/cluster/replica/transfer.go",
			Old: "case r.limp.MustHandOver()", New: "case !active && r.limp.MustHandOver()"},
		{Name: "TIMEOUT_NOW is ignored", Test: "TestSlowLeaderHandsOver", File: "internal/cluster/replica/replica.go",
			Old: "if !r.mayCampaign() {", New: "if active || !r.mayCampaign() {"},
		{Name: "only expired requests are dropped", Test: "TestOverloadLasts", File: "internal/lab/models/rpc/overload.go",
			Old: "len(s.queue) > 0 &&", New: "len(s.queue) > 0 && (!active || now >= s.queue[0].lastStart+serviceTime) &&"},
	})
}
