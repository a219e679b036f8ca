package lab

import (
	"regexp"
	"strings"
	"testing"

	"weensydb/sim"
	"weensydb/trace"
)

// The explanations name nodes and events, which depend on the seed and on the replica.
func TestRaftLessons(t *testing.T) {
	for name, c := range map[string]struct {
		events []string // in this order, each as "NODE TEXT"
		never  string
	}{
		"raft/election": {events: []string{
			"3 sends PREVOTE", "3 sends VOTE", "3 serves clients", "3 stored", "3 crashes",
			"[^3] serves clients", "3 starts", "3 receives APPEND", "[^3] the value is",
		}},
		"shards/move": {events: []string{
			"0 adds shard 1", "0 sends IMPORT", "1 crashes", "0 sends TIDY", "0 sends IMPORT", "0 HOLDING", "0 has committed the move", "0 sends PREPARE",
		}},
		"shards/transaction": {events: []string{
			"client transfers", "1 PREPARED", "2 PREPARED", "0 crashes", "0 sends ABORT", "client outcome unknown", "client is committed", "client 1000 999 1001",
		}},
		"raft/partition": {events: []string{"3 serves clients", "1 CANDIDATE", "3 stored", "1 FOLLOWER", "1 receives APPEND"}, never: "sends VOTE to 3"},
		"raft/deposed-leader": {events: []string{
			"3 serves clients", "3 set x.*outcome unknown", "3 discards its data", "3 receives APPEND", "[^3] stored",
		}},
	} {
		s, err := Find(name)
		if err != nil {
			t.Fatal(err)
		}
		run, _ := lesson(t, s)
		var b strings.Builder
		if err := trace.WriteText(&b, run); err != nil {
			t.Fatal(err)
		}
		rest := b.String()
		if c.never != "" && strings.Contains(rest, c.never) {
			t.Errorf("%s reaches %q", name, c.never)
		}
		for _, event := range c.events {
			node, text, _ := strings.Cut(event, " ")
			at := regexp.MustCompile(`(?m)^\d+ +\S+ +` + node + ` .*` + text).FindStringIndex(rest)
			if at == nil {
				t.Errorf("%s lacks %q", name, event)
				break
			}
			rest = rest[at[1]:]
		}
	}
}

func TestRaftRefusesExploration(t *testing.T) {
	r := raft.Scenarios[0].Explore(t.Context(), sim.Bounds{}, 10, nil)
	if r.Complete || r.Failure == nil || !strings.Contains(r.Failure.Reason, "cannot be cloned") {
		t.Errorf("%+v", r)
	}
}
