package lab

import (
	"encoding/json"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"

	"weensydb/machine"
	"weensydb/sim"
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
		"raft/partition":        {events: []string{"3 serves clients", "1 CANDIDATE", "3 stored", "1 FOLLOWER", "1 receives APPEND"}, never: "sends VOTE to 3"},
		"raft/conflicting-logs": {events: []string{"3 log 5", "3 set x=2: received", "2 log 5", "2 log 6", "[145] serves clients", "3 set x=3: outcome unknown"}, never: "x=2: stored"},
		"raft/deposed-leader": {events: []string{
			"3 serves clients", "3 set x.*outcome unknown", "3 undoes its uncommitted writes", "3 receives APPEND", "[^3] stored",
		}},
	} {
		rest := textOf(t, namedLesson(t, name))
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
	r := build(raft)[0].Scenarios[0].Explore(t.Context(), sim.Bounds{}, 10, nil)
	if r.Complete || r.Failure == nil || !strings.Contains(r.Failure.Reason, "cannot be cloned") {
		t.Errorf("%+v", r)
	}
}

func TestRaftOverwritesUncommittedEntries(t *testing.T) {
	type log struct {
		Commit int
		Terms  []int
	}
	run := namedLesson(t, "raft/conflicting-logs")
	logs := map[machine.NodeID]log{}
	var overwritten []string
	for _, e := range run.Events {
		if e.State == nil {
			continue
		}
		var now log
		if err := json.Unmarshal(e.State.(json.RawMessage), &now); err != nil {
			t.Fatal(err)
		}
		for i, term := range logs[e.Node].Terms {
			if now.Terms[i] != term {
				overwritten = append(overwritten, fmt.Sprintf("node %s, commit %d: entry %d, term %d to %d", e.Node, logs[e.Node].Commit, i+1, term, now.Terms[i]))
			}
		}
		logs[e.Node] = now
	}
	want := []string{
		"node 2, commit 4: entry 5, term 2 to 3", "node 2, commit 4: entry 6, term 2 to 3",
		"node 3, commit 4: entry 5, term 2 to 3", "node 3, commit 4: entry 6, term 2 to 3",
	}
	if !slices.Equal(overwritten, want) {
		t.Errorf("overwritten: %q, want %q", overwritten, want)
	}
	for node, l := range logs {
		if l.Commit < 5 || !slices.Equal(l.Terms, logs["1"].Terms) {
			t.Errorf("node %s ends with %v, and node 1 with %v", node, l, logs["1"])
		}
	}
}
