package election_test

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"weensydb/internal/protocols/election"
	"weensydb/machine"
)

// Package lab tests Bully in its scenarios, and package internal/protocols/mutex searches the runs of Majority.

const lease = time.Second

var nodes = []machine.NodeID{"10", "9", "8"}

// stored is a log record in its released format. It must stay readable.
const stored = `{"self":"9","nodes":["8","9","10"],"life":4,"epoch":7,"leader":"8","lease":1000000000}`

func start(self machine.NodeID, lease time.Duration, log ...string) *election.Majority {
	m, records := election.NewMajority(self, nodes, lease), [][]byte{}
	for _, r := range log {
		records = append(records, []byte(r))
	}
	m.Step(machine.Event{Recovered: records})
	return m
}

// claim sends a COORDINATOR message, and returns the kind of the answer.
func claim(m *election.Majority, now time.Duration, from machine.NodeID, body string) (kind string, logged bool) {
	out := m.Step(machine.Event{Now: now, Msg: &machine.Msg{From: from, Kind: "COORDINATOR", Body: []byte(body)}})
	if len(out.Send) == 0 {
		return "", false
	}
	return out.Send[0].Kind, len(out.Persist) > 0
}

func TestRanks(t *testing.T) {
	if got := start("9", lease).Nodes(); !slices.Equal(got, []machine.NodeID{"8", "9", "10"}) {
		t.Errorf("%v", got)
	}
}

// TestVotes checks E1 after a restart from the stored format.
func TestVotes(t *testing.T) {
	for _, c := range []struct {
		from   machine.NodeID
		epoch  uint64
		answer string
		logged bool
	}{
		{"8", 6, "REJECT", false},
		{"8", 7, "ACCEPT", false},
		{"10", 7, "REJECT", false},
		{"10", 8, "ACCEPT", true},
		{"11", 8, "", false},
		{"10", 1 << 40, "", false},
	} {
		answer, logged := claim(start("9", lease, stored), 0, c.from, fmt.Sprintf(`{"epoch":%d}`, c.epoch))
		if answer != c.answer || logged != c.logged {
			t.Errorf("%+v: answer %q, logged %v", c, answer, logged)
		}
	}
}

// TestLeaseOfAnEarlierLife: a delayed heartbeat refers to a clock that no longer exists.
func TestLeaseOfAnEarlierLife(t *testing.T) {
	for life, want := range map[int]time.Duration{4: 0, 5: 30} {
		m := start("9", lease, stored)
		claim(m, 10, "8", fmt.Sprintf(`{"epoch":7,"echo":{"life":%d,"time":10},"lease":20}`, life))
		if m.Until() != want {
			t.Errorf("life %d: the lease lasts until %v, want %v", life, m.Until(), want)
		}
	}
}

// TestShorterLease: a node that restarts with a shorter lease first waits out the old one.
func TestShorterLease(t *testing.T) {
	m := start("9", lease/10, stored)
	m.Step(machine.Event{Cmd: election.Campaign{}})
	m.Step(machine.Event{Now: lease, Timer: "no OK"})
	if answer, _ := claim(m, lease, "10", `{"epoch":8}`); answer != "" || m.Status().Epoch != 7 {
		t.Errorf("during the old lease: answer %q, %+v", answer, m.Status())
	}
	if answer, _ := claim(m, 2*lease, "10", `{"epoch":8}`); answer != "ACCEPT" {
		t.Errorf("after the old lease: answer %q", answer)
	}
}

func TestForeignLog(t *testing.T) {
	for _, m := range []*election.Majority{start("8", lease, stored), start("9", lease, "{"), start("9", lease, `{"self":"9","nodes":["9"],"life":1}`)} {
		out := m.Step(machine.Event{Cmd: election.Campaign{}})
		if answer, _ := claim(m, 0, "10", `{"epoch":8}`); !m.Status().IsForeign() || answer != "" || len(out.Send) > 0 {
			t.Errorf("%+v: answer %q, sent %v", m.Status(), answer, out.Send)
		}
	}
}
