package lab

import (
	"encoding/json"
	"fmt"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"testing"

	"weensydb/internal/lab/readable"
	"weensydb/internal/testutil"
	"weensydb/machine"
	"weensydb/trace"
)

// internals matches what a trace for people must not show.
var internals = regexp.MustCompile(strings.Join([]string{
	`\b[1-9]\d{6,}\b`, `\.\d{4,}ms`, // nanoseconds and packed numbers
	`\b[0-9a-f]{12,}\b`, `[A-Za-z0-9+/]{24,}`, `\w{3}==?(\W|$)`, // hashes and base64
	`\b[a-z]+(_[a-z]|[A-Z][a-z])`, `\bnull\b`, `\\u[0-9a-f]{4}`, // identifiers and JSON
	`\bnot? (un[a-z]+|silent|not?)\b`,                    // double negatives
	`\b(since|life|echo|caller|unsure|presence) [\d\[{]`, // bookkeeping
}, "|"))

// shape replaces the digits 2 to 9 by 1, so that few distinct phrases remain to be matched.
func shape(r rune) rune {
	if '2' <= r && r <= '9' {
		return '1'
	}
	return r
}

func textOf(t *testing.T, run trace.Trace) string {
	t.Helper()
	var b strings.Builder
	if err := trace.WriteText(&b, run); err != nil {
		t.Fatal(err)
	}
	return b.String()
}

// The text has every label, body and state field that the page has.
func TestTracesShowNoInternals(t *testing.T) {
	testutil.SoakOnly(t)
	t.Parallel()
	checked := map[string]bool{}
	each(t, func(t *testing.T, s *Scenario) {
		run, _ := lesson(t, s)
		_, rows, _ := strings.Cut(textOf(t, readable.Relabel(s.Protocol.Name, run)), "\n#")
		if titles, _, _ := strings.Cut(rows, "\n"); !slices.Equal(strings.Fields(titles), []string{"time", "node", "event"}) {
			t.Errorf("the columns are %q; only a state may show a clock", titles)
		}
		for row := range strings.Lines(rows) {
			before := ""
			for word := range strings.FieldsSeq(strings.Map(shape, row)) {
				phrase := before + " " + word
				corruptible := s.Protocol.Name == "network" && (before == "seq" || before == "ack") // a flipped bit makes these large
				if corruptible {
					word = ""
				} else if !checked[phrase] && internals.MatchString(phrase) {
					t.Fatalf("a phrase like %q is in row %s", phrase, row)
				}
				checked[phrase], before = !corruptible, word
			}
		}
	})
}

func TestInternalsAreRecognized(t *testing.T) {
	for _, text := range []string{
		"since 3290306890590", "no unsure", "lease 98000000", "64.029492ms", "last_id 1", "lockOrder []", "queue null",
		"digest 3bf69abb3832af58", "value aGVsbG8=", "caller 0",
	} {
		if !internals.MatchString(text) {
			t.Errorf("%q passes as readable", text)
		}
	}
}

// checkHidden returns an error if an event that matters is hidden.
func checkHidden(run trace.Trace) error {
	states, idle, seen := map[machine.NodeID]map[string]any{}, map[uint64]bool{}, map[trace.Message]bool{}
	var step trace.Event
	for _, e := range run.Events {
		if slices.Contains([]trace.Kind{trace.Start, trace.Command, trace.Timer, trace.Receive}, e.Kind) {
			step = e
		}
		matters := e.Message == nil && e.Kind != trace.Timer
		if e.State != nil {
			var state map[string]any
			json.Unmarshal(e.State.(json.RawMessage), &state)
			delete(state, "clock")
			delete(state, "READY replies")
			matters = matters || state == nil || !reflect.DeepEqual(state, states[e.Node])
			states[e.Node] = state
		}
		if m := e.Message; e.Kind == trace.Send {
			link := trace.Message{From: m.From, To: m.To, Kind: m.Kind}
			matters, seen[link], idle[m.ID] = !seen[link], true, e.Idle
		}
		switch {
		case e.Idle && matters:
			return fmt.Errorf("event %d is hidden: %v", e.Seq, e)
		case e.Message != nil && idle[e.Message.ID] != e.Idle:
			return fmt.Errorf("half of message %d is hidden", e.Message.ID)
		case step.Idle && !e.Idle && slices.Contains([]trace.Kind{trace.Send, trace.Persist, trace.Notify, trace.Violation}, e.Kind):
			return fmt.Errorf("the cause of event %d is hidden", e.Seq)
		}
	}
	return nil
}

func TestHidingKeepsWhatMatters(t *testing.T) {
	testutil.SoakOnly(t)
	t.Parallel()
	each(t, func(t *testing.T, s *Scenario) {
		run, _ := lesson(t, s)
		shown := readable.Trace(s.Protocol.Name, run)
		if err := checkHidden(shown); err != nil {
			t.Error(err)
		}
		shown.Events[0].Idle = true
		if checkHidden(shown) == nil {
			t.Error("a hidden start passes the check")
		}
	})
}

func TestIdleEventsAreHidden(t *testing.T) {
	for _, c := range []struct {
		name, faults string // the scenario's own faults, if empty
		row          string
		least, most  int // how often it is shown
	}{
		{"raft/partition", "", "timer: tick", 1, 20},
		{"bully/lost-majority", "", "sends HEARTBEAT", 1, 12},
		{"coordinator/lease", "", "sends PROBE to 1", 2, 2},
		{"token-ring/repair", "", "sends HEARTBEAT", 1, 12},
		{"shards/move", "", "timer: wake", 1, 80},
		{"rpc/rebinding", "", "sends REGISTER", 1, 4},
		{"two-phase-commit/fault-free", "crash c after row 15 for 900ms", "sends INQUIRE to c", 4, 10},

		// A blocked run still shows that it retries.
		{"membership-views/lost-majority", "", "sends REQUEST to 2", 3, 6},
		{"pbft/two-silent", "", "timer: retransmit", 3, 20},

		// A fault on a single heartbeat is shown.
		{"raft/election", "lose 3->1 HEARTBEAT 9", "HEARTBEAT from 3 to 1 is lost", 1, 1},
	} {
		s := scenarioNamed(t, c.name)
		variant := *s
		if c.faults != "" {
			variant.Faults = c.faults
		}
		run, _ := lesson(t, &variant)
		shown := readable.Trace(s.Protocol.Name, run)
		if again, _ := lesson(t, &variant); !reflect.DeepEqual(run, again) {
			t.Errorf("%s: the recorded trace was modified", c.name)
		}
		text := textOf(t, shown)
		if n := strings.Count(text, c.row); n < c.least || n > c.most {
			t.Errorf("%s shows %q %d times, want %d to %d", c.name, c.row, n, c.least, c.most)
		}
		rows := len(regexp.MustCompile(`(?m)^\d+  `).FindAllString(text, -1))
		if count := fmt.Sprintf("\n%d of %d events are hidden", len(run.Events)-rows, len(run.Events)); !strings.Contains(text, count) {
			t.Errorf("%s lacks %q", c.name, count)
		}
		if err := checkHidden(shown); err != nil {
			t.Errorf("%s: %v", c.name, err)
		}
	}
}

func TestProtocolClocksAreShown(t *testing.T) {
	for name, row := range map[string]string{
		"ricart-agrawala/contention": `13 +2ms +2 +receives REQUEST from 1  \(message 1\)  clock 2\n14 .* sends REPLY to 1 .*\{clock 2, .*`,
		"clocks/lamport":             `11 +100ms +2 +receives ORDER from 1  \(message 1\)  clock \(3, process 2\)`,
		"clocks/vector":              `11 +100ms +2 +receives ORDER from 1  \(message 1\)  clock \[2 1 0\]`,
	} {
		s := scenarioNamed(t, name)
		run, _ := lesson(t, s)
		text := textOf(t, readable.Trace(s.Protocol.Name, run))
		if !regexp.MustCompile(`(?m)^`+row+`$`).MatchString(text) || strings.Contains(text, "hidden") {
			t.Errorf("%s hides events or lacks %q:\n%s", name, row, text)
		}
	}
}
