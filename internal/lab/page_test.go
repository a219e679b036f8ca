package lab

import (
	"fmt"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"testing"

	"weensydb/internal/lab/readable"
	"weensydb/trace"
)

func TestPagesShowNoCodes(t *testing.T) {
	code := regexp.MustCompile(`^[A-Z]+\d+ `)
	each(t, func(t *testing.T, s *Scenario) {
		for _, invariant := range s.World.Invariants {
			if got, want := readable.WithoutCode(invariant.Name), code.ReplaceAllString(invariant.Name, ""); got != want {
				t.Errorf("got %q, want %q", got, want)
			}
		}
	})
	run, _ := lesson(t, scenarioNamed(t, "two-phase-commit/coordinator-dead"))
	page := readable.Page(twoPhaseCommit().Name, run)
	const want = "all decide in the end"
	if verdict := page.Events[len(page.Events)-1].Text; !strings.HasPrefix(verdict, want) || page.Expected != want {
		t.Errorf("the verdict is %q, and %q is expected", verdict, page.Expected)
	}
}

func TestPagesUseTheVocabularyOfTheExercise(t *testing.T) {
	for name, rows := range map[string][]string{
		"refusal": {"c sends VOTE-REQ to 1", "1 sends VOTE-COMMIT to c", "2 sends VOTE-ABORT to c", "1 receives GLOBAL-ABORT from c"},
		"decision-from-peer": {
			"c sends GLOBAL-COMMIT to 1", "2 timer: timeout", "2 receives COMMIT from 1", "2 reports: decided COMMIT",
		},
		"restart-in-ready": {"2 crashes", "c crashes", "2 reports: blocked, holding account 2", "2 receives GLOBAL-COMMIT from c"},
		"shared-decision":  {"s sends COMMIT to m", "m sends GLOBAL-COMMIT to 1"},
	} {
		run, _ := lesson(t, scenarioNamed(t, "two-phase-commit/"+name))
		events := readable.Page(twoPhaseCommit().Name, run).Events
		for _, row := range rows {
			if !slices.ContainsFunc(events, func(e trace.Event) bool { return fmt.Sprint(e.Node, " ", e) == row }) {
				t.Errorf("%s lacks %q", name, row)
			}
		}
		if text := textOf(t, run); strings.Contains(text, "VOTE") || strings.Contains(text, "GLOBAL") {
			t.Errorf("%s: the recorded trace was modified", name)
		}
	}
}

// A script that a page shows gives the same faults as the script behind it.
func TestPageScriptsRoundTrip(t *testing.T) {
	const wire = "lose c->1 PREPARE 1\ndelay 1->2 COMMIT 1 by 1ms\ncrash c after send ABORT 2\ncrash 2 after send NO 1\ncrash 1 after step 2\n"
	const page = "lose c->1 VOTE-REQ 1\ndelay 1->2 COMMIT 1 by 1ms\ncrash c after send GLOBAL-ABORT 2\ncrash 2 after send VOTE-ABORT 1\ncrash 1 after step 2\n"
	if got := readable.PageScript(twoPhaseCommit().Name, strings.Replace(wire, "step", "event", 1)); got != page {
		t.Errorf("the page shows\n%s", got)
	}
	for _, text := range []string{wire, page} {
		script, err := Transaction(2).Parse(text)
		if got := readable.WireScript(twoPhaseCommit().Name, script).String(); err != nil || got != wire {
			t.Errorf("%v; the simulator gets\n%s", err, got)
		}
	}
	if got := readable.PageScript(singleDecree().Name, wire); got != wire {
		t.Errorf("Paxos has a PREPARE of its own, but shows\n%s", got)
	}
}

func TestLieutenantCannotTellWhoLies(t *testing.T) {
	view := func(name string) (seen []string) {
		run, _ := lesson(t, scenarioNamed(t, name))
		for _, e := range run.Events {
			if e.Node != "1" {
				continue
			}
			seen = append(seen, fmt.Sprintf("%v %v %s", e.Time, e, e.State))
			if e.Message != nil {
				seen = append(seen, e.Message.Body)
			}
		}
		return seen
	}
	peerLies, commanderLies := view("byzantine/three-generals"), view("byzantine/three-lying-commander")
	if len(peerLies) == 0 || !reflect.DeepEqual(peerLies, commanderLies) {
		t.Errorf("lieutenant 1 sees\n%q\nand\n%q", peerLies, commanderLies)
	}
}
