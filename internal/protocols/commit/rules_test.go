package commit_test

import (
	"fmt"
	"strings"
	"testing"

	"weensydb/internal/protocols/commit"
	"weensydb/machine"
)

// A rule is one line of the tables in the package's documentation: what a machine does after a
// crash, or when somebody is silent. The coordinator is c, the workers are 1 and 2.
type rule struct {
	title  string
	core   func() machine.Machine
	events string // what happened before, and then; as in event
	does   string // at last, as in text
}

func aCoordinator() machine.Machine { return commit.NewCoordinator(patience) }
func aWorker() machine.Machine      { return commit.NewWorker(patience, "a") }

var rules = []rule{
	{"coordinator in WAIT: a time-out aborts", aCoordinator, "begin timeout", "ABORT to 1, ABORT to 2, told ABORT, finished"},
	{"coordinator in WAIT: a NO aborts", aCoordinator, "begin 1:YES 2:NO", "ABORT to 1, ABORT to 2, told ABORT, finished"},
	{"coordinator in WAIT: the last YES commits", aCoordinator, "begin 1:YES 2:YES", "log COMMIT, COMMIT to 1, COMMIT to 2, told COMMIT"},
	{"coordinator in COMMIT: a time-out reminds those who are silent", aCoordinator, "begin 1:YES 2:YES 1:ACK timeout", "COMMIT to 2"},
	{"coordinator in COMMIT: the last ACK ends it", aCoordinator, "begin 1:YES 2:YES 1:ACK 2:ACK", "finished"},
	{"coordinator, crashed in INIT or WAIT: who asks is told ABORT", aCoordinator, "begin 1:YES crash 1:INQUIRE", "ABORT to 1"},
	{"coordinator, crashed in COMMIT: says it again", aCoordinator, "begin 1:YES 2:YES crash", "COMMIT to 1, COMMIT to 2, told COMMIT"},

	{"worker in INIT: a time-out aborts", aWorker, "timeout", "log ABORT, told ABORT"},
	{"worker in INIT: who asks hears that it aborts", aWorker, "2:INQUIRE", "log ABORT, ABORT to 2, told ABORT"},
	{"worker in INIT: votes when its log knows", aWorker, "c:PREPARE", "log READY, YES to c"},
	{"worker in READY: a time-out asks everybody", aWorker, "c:PREPARE timeout", "INQUIRE to c, INQUIRE to 2"},
	{"worker in READY: all others are, too: blocked", aWorker, "c:PREPARE timeout 2:READY", "blocked with [a]"},
	{"worker in READY: gives up nothing by itself", aWorker, "c:PREPARE cancel", ""},
	{"worker in READY: believes a peer", aWorker, "c:PREPARE timeout 2:COMMIT", "log COMMIT, told COMMIT"},
	{"worker, crashed in INIT: its program has lost the work, and cancels", aWorker, "crash cancel c:PREPARE", "NO to c"},
	{"worker, crashed in READY: asks", aWorker, "c:PREPARE crash", "INQUIRE to c, INQUIRE to 2"},
	{"worker, crashed in COMMIT: acknowledges again", aWorker, "c:PREPARE c:COMMIT crash c:COMMIT", "ACK to c"},
	{"worker, crashed in ABORT: a late PREPARE gets a NO", aWorker, "timeout crash c:PREPARE", "NO to c"},
}

func TestRules(t *testing.T) {
	for _, r := range rules {
		t.Run(r.title, func(t *testing.T) {
			core, log, effects := r.core(), [][]byte{}, machine.Effects{}
			core.Step(machine.Event{Recovered: log})
			for what := range strings.FieldsSeq(r.events) {
				if what == "crash" {
					core = r.core()
					effects = core.Step(machine.Event{Recovered: log})
				} else {
					effects = core.Step(event(what))
				}
				log = append(log, effects.Persist...)
			}
			if got := text(effects); got != r.does {
				t.Errorf("after %q: %q, want %q", r.events, got, r.does)
			}
		})
	}
}

// event returns what a word of a rule stands for. A message is SENDER:KIND.
func event(what string) machine.Event {
	switch what {
	case "begin":
		return machine.Event{Cmd: commit.Begin{Workers: workers(2)}}
	case "cancel":
		return machine.Event{Cmd: commit.Cancel{}}
	case "timeout":
		return machine.Event{Timer: "silence"}
	}
	from, kind, _ := strings.Cut(what, ":")
	return machine.Event{Msg: &machine.Msg{From: machine.NodeID(from), To: "1", Kind: kind, Body: []byte(`["1","2"]`)}}
}

// text returns effects in the order in which they are carried out, but for timers.
func text(e machine.Effects) string {
	var all []string
	for _, record := range e.Persist {
		_, rest, _ := strings.Cut(string(record), `"state":"`)
		state, _, _ := strings.Cut(rest, `"`)
		all = append(all, "log "+state)
	}
	for _, m := range e.Send {
		all = append(all, fmt.Sprintf("%s to %s", m.Kind, m.To))
	}
	for _, notice := range e.Notify {
		switch n := notice.(type) {
		case commit.Decided:
			all = append(all, "told "+n.State)
		case commit.Blocked:
			all = append(all, fmt.Sprintf("blocked with %v", n.Locks))
		case commit.Finished:
			all = append(all, "finished")
		}
	}
	return strings.Join(all, ", ")
}
