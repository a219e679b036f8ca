package lab

import (
	"encoding/json"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"

	"weensydb/trace"
)

func namedLesson(t *testing.T, name string) trace.Trace {
	t.Helper()
	run, _ := lesson(t, scenarioNamed(t, name))
	return run
}

// TestTimeoutsBeforeVote checks every change of state in two lessons of two-phase commit.
func TestTimeoutsBeforeVote(t *testing.T) {
	for name, want := range map[string][]string{
		"worker-dies-before-vote":      {"c: INIT to WAIT on command", "1: INIT to READY on receive", "c: WAIT to ABORT on timer", "1: READY to ABORT on receive"},
		"coordinator-dies-before-vote": {"c: INIT to WAIT on command", "1: INIT to ABORT on timer", "2: INIT to ABORT on timer"},
	} {
		var got []string
		states := map[string]string{}
		for _, e := range namedLesson(t, "two-phase-commit/"+name).Events {
			var now struct{ State string }
			if raw, ok := e.State.(json.RawMessage); !ok || json.Unmarshal(raw, &now) != nil {
				continue
			}
			if before := states[string(e.Node)]; before != "" && before != now.State {
				got = append(got, fmt.Sprintf("%s: %s to %s on %s", e.Node, before, now.State, e.Kind))
			}
			states[string(e.Node)] = now.State
		}
		if !slices.Equal(got, want) {
			t.Errorf("%s:\ngot  %q\nwant %q", name, got, want)
		}
	}
}

// TestLessonEvents finds the events that a lesson describes in its trace, in order.
func TestLessonEvents(t *testing.T) {
	for name, events := range map[string][]string{
		"clocks/drift":                   {`"send ORDER" at 99ms happened before "receive ORDER" at 95ms`},
		"clocks/lamport":                 {`"count stock" at \(1, process 3`, `"fill cart" at \(1, process 1`, `"receive ORDER" at \(3,`},
		"clocks/vector":                  {`"count stock" at \[0 0 1\] is concurrent with "send SHIP" at \[2 2 0\]`},
		"paxos/lost-promise":             {"PROMISE from 1 to ann is lost", " 5ms +ann +reports: decided tea"},
		"paxos/durable-promise":          {"2 +crashes", "2 +sends REJECT to ann", "ben +reports: decided coffee", "ann +reports: decided coffee"},
		"paxos/back-off":                 {"sends REJECT", "reports: decided", "reports: decided"},
		"paxos/proposer-dies":            {"ann +crashes", "1 +crashes", "propose coffee", "ben +reports: decided tea"},
		"sync/tocttou-fixed":             {"path leads to passwd 1", "writes to notes 1"},
		"message-passing/client-server":  {`waiting \[server\]`, `queue \[double 12\]`, "double 11, got 22", "double 12, got 24"},
		"message-passing/shared-replies": {`waiting \[ben\]`, "ben asked to double 12, got 22"},
		"rpc/marshalling":                {`memory 07 00 \| 02 01`, `sends REQUEST .* 00 07 \| 01 02`, `sends REPLY .* 01 02\n`, "max returned 258"},
		"rpc/byte-order":                 {`sends REQUEST .* 07 00 \| 02 01`, `call max\(1792, 513\)`, "max returned 7 instead of 258"},
		"rpc/binding":                    {"sends REGISTER", "sends LOOKUP", "sends FOUND", "call 2: returned"},
		"network/broadcast":              {"b +reports: ignores", `c +reports: delivers "hello"`, "d +reports: ignores"},
		"network/ports":                  {`web +reports: delivers "GET /"`, "database +reports: delivers", "no program has port 25"},
		"network/layers":                 {"MAC 02 to 01, IP 10.0.1.2", "MAC 03 to 09, IP 10.0.1.2", "IP none", "ports none", "delivers"},
		// Receive blocks, and both sends finish before it returns.
		"mailbox/producer-consumer": {`condition \(1 waits\)`, "mailbox tail 2", "receives UNLOCK from 2", "mailbox head 1"},
		// A send wakes exactly one of two sleepers.
		"mailbox/two-receivers": {`condition \(1 waits\) \(2 waits\)`, `receives SIGNAL from 3.*condition \(2 waits\)`},
	} {
		text := textOf(t, namedLesson(t, name))
		if !regexp.MustCompile(strings.Join(events, "(?s:.*)")).MatchString(text) {
			t.Errorf("%s lacks %q:\n%s", name, events, text)
		}
	}
}
