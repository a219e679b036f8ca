package trace_test

import (
	"encoding/json"
	"strings"
	"testing"

	"weensydb/trace"
)

// foreign is a run of a student's program. Its names have other meanings in the built-in scenarios.
func foreign() trace.Trace {
	s := newStory("two-phase-commit", "", "1")
	s.at(0, "1", trace.Start, "", json.RawMessage(
		`{"my_clock":41,"time":5000000,"since":7000000,"unsure":true,"sent":3,"state":"LEADER","terms":[1],"lockOrder":["a"]}`))
	for range 5 {
		s.at(ms, "1", trace.Timer, "heartbeat", nil)
		s.receive(ms, s.send("1", "1", "HEARTBEAT"), nil)
	}
	return s.Trace
}

func TestForeignStateIsShownAsItIs(t *testing.T) {
	var b strings.Builder
	if err := trace.WriteText(&b, foreign()); err != nil {
		t.Fatal(err)
	}
	text := strings.Join(strings.Fields(b.String()), " ")
	const want = "1 0s 1 starts my_clock 41, time 5000000, since 7000000, unsure true, sent 3, state LEADER, terms [1], lockOrder [a]"
	if !strings.Contains(text, want) || strings.Count(text, "HEARTBEAT") != 10 || strings.Count(text, "clock") != 1 {
		t.Error(b.String())
	}
}
