package lab

import (
	"slices"
	"strings"
	"testing"

	"weensydb/machine"
	"weensydb/trace"
)

func TestEveryRecordHasAShortName(t *testing.T) {
	each(t, func(t *testing.T, s *Scenario) {
		run, _ := lesson(t, s)
		for _, e := range run.Events {
			raw := strings.ContainsAny(e.Text, `{["\`) || strings.HasSuffix(e.Text, " bytes") || strings.Contains(e.Text, "malformed")
			if e.Kind == trace.Persist && (e.Text == "" || raw) {
				t.Fatalf("row %d: %v", e.Seq, e)
			}
		}
	})
}

// texts returns the Text of a node's events of one kind, in the run that a scenario is there for.
func texts(t *testing.T, name string, node machine.NodeID, kind trace.Kind) (all []string) {
	t.Helper()
	run, _ := lesson(t, scenarioNamed(t, name))
	for _, e := range run.Events {
		if e.Node == node && e.Kind == kind {
			all = append(all, e.Text)
		}
	}
	return all
}

func TestRecordNames(t *testing.T) {
	for _, c := range []struct {
		scenario string
		node     machine.NodeID
		want     []string
	}{
		{"two-phase-commit/fault-free", "c", []string{"COMMIT"}},
		{"two-phase-commit/fault-free", "1", []string{"READY", "COMMIT"}},
		{"two-phase-commit/refusal", "2", []string{"ABORT"}},
		{"paxos/fault-free", "ann", []string{"ballot 1"}},
		{"paxos/fault-free", "1", []string{"promised 1", "accepted tea in ballot 1"}},
		{"rpc/one-call", "server", []string{"deposit 1"}},
	} {
		if got := texts(t, c.scenario, c.node, trace.Persist); !slices.Equal(got, c.want) {
			t.Errorf("%s: node %s logs %q, want %q", c.scenario, c.node, got, c.want)
		}
	}
}

func TestInterruptedWriteIsNamed(t *testing.T) {
	if text := textOf(t, namedLesson(t, "rpc/amnesia")); !strings.Contains(text, "crashes after logging deposit 1\n") {
		t.Error(text)
	}
	faults, _ := Transaction(2).Parse("lie c at 0s; crash c after persist 1")
	if run, _ := Transaction(2).Trace(1, faults); strings.Contains(textOf(t, run), "after logging") {
		t.Error("a record that the disk has lost is shown as logged")
	}
}

func TestTieIsNoMajority(t *testing.T) {
	for name, want := range map[string]string{
		"byzantine/three-generals":   "decides RETREAT: the default, after a tie of ATTACK, RETREAT",
		"byzantine/lying-lieutenant": "decides ATTACK: majority of ATTACK, ATTACK, RETREAT",
	} {
		if got := texts(t, name, "1", trace.Notify); !slices.Contains(got, want) {
			t.Errorf("%s: %q, want %q", name, got, want)
		}
	}
}
