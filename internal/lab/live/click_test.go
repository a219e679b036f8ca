package live

import (
	"context"
	"errors"
	"fmt"
	"net/url"
	"reflect"
	"strconv"
	"strings"
	"testing"

	"weensydb/internal/lab"
	"weensydb/internal/testutil"
	"weensydb/trace"
)

func open(t *testing.T, query url.Values) *run {
	t.Helper()
	r, err := load(t.Context(), query)
	if err != nil {
		t.Fatal(err)
	}
	return r
}

// samePast compares two runs up to a row. The label of a cut includes its length, which
// healing changes.
func samePast(before, after *run, row int) error {
	for i, want := range before.Trace.Events[:row] {
		if want.Kind == trace.Violation {
			break
		}
		if i == len(after.Trace.Events) {
			return fmt.Errorf("event %d is missing", i+1)
		}
		got := after.Trace.Events[i]
		if want.Kind == trace.Cut {
			got.Text, want.Text = "", ""
		}
		if !reflect.DeepEqual(got, want) {
			return fmt.Errorf("event %d was %q and is %q", i+1, want, got)
		}
	}
	return nil
}

// tryClick checks that a click keeps the past and has its effect. It returns nil if the run
// ends too early for that.
func tryClick(t *testing.T, r *run, c click, effect trace.Kind) (*run, int) {
	t.Helper()
	next, row, err := r.apply(t.Context(), c)
	if errors.Is(err, errEnded) {
		return nil, 0
	}
	if err == nil {
		err = samePast(r, next, c.row)
	}
	if err != nil {
		t.Fatalf("%s, %+v: %v", r.scenario.Name, c, err)
	}
	if got := next.Trace.Events[row-1]; got.Kind != effect || row < c.row-1 {
		t.Fatalf("%s, %+v: the cursor is at event %d, %q", r.scenario.Name, c, row, got)
	}
	if strings.HasPrefix(next.Verdict.Why, "no panic") {
		t.Errorf("%s, %s: %v", r.scenario.Name, next.script, next.Verdict)
	}
	return next, row
}

// TestClicksKeepThePast injects each kind of fault into every scenario, and ends it again.
func TestClicksKeepThePast(t *testing.T) {
	testutil.SoakOnly(t)
	kinds := []struct {
		do, undo     string
		begins, ends trace.Kind
	}{{"crash", "restart", trace.Crash, trace.Start}, {"pause", "resume", trace.Pause, trace.Resume}, {"cut", "heal", trace.Cut, trace.Heal}}
	applied := 0
	for n, name := range lab.Names() {
		r := open(t, url.Values{"scenario": {name}})
		events, rounds := r.Trace.Events, testutil.Size(1, 1, 12)
		for round := range rounds {
			// Rows, nodes and kinds of fault vary from one scenario and round to the next.
			i := n + round
			row, kind := 1+(7*n+round*len(events)/rounds)%len(events), kinds[i%len(kinds)]
			node := r.Trace.Nodes[i/len(kinds)%len(r.Trace.Nodes)]
			if strings.Contains(r.past(row).String(), "crash "+string(node)) {
				kind = kinds[2]
			}
			c := click{do: kind.do, target: string(node), row: row}
			undo := click{do: kind.undo, target: c.target}
			if kind.do == "cut" {
				c.target += "<->*"
			}
			if next, at := tryClick(t, r, c, kind.begins); next != nil {
				if kind.do == "cut" {
					undo.target = strconv.Itoa(len(next.script) - 1)
				}
				undo.row = (at + len(next.Trace.Events)) / 2
				tryClick(t, next, undo, kind.ends)
				applied++
			}
			for _, e := range events[row-1:] {
				if e.Kind == trace.Send {
					c := click{[]string{"lose", "delay"}[i%2], fmt.Sprint(e.Message.ID), "2ms", int(e.Seq), false}
					tryClick(t, r, c, trace.Send)
					break
				}
			}
		}
	}
	if applied < len(lab.Names())/2 {
		t.Errorf("only %d clicks took effect", applied)
	}
}

// TestSamePastCatchesAFaultByTime: a crash at the time of the cursor precedes the other events
// of that time.
func TestSamePastCatchesAFaultByTime(t *testing.T) {
	query := url.Values{"scenario": {"two-phase-commit/fault-free"}}
	before := open(t, query)
	query.Set("faults", fmt.Sprint("crash c at ", before.Trace.Events[14].Time))
	if samePast(before, open(t, query), 15) == nil {
		t.Error("the changed past was not noticed")
	}
}

// TestClick checks the script, the outcome and the cursor after a click. In two-phase commit,
// row 9 sends the first YES, which is message 3, and row 15 logs the decision.
func TestClick(t *testing.T) {
	const commit = "two-phase-commit/fault-free"
	for _, c := range []struct {
		scenario, faults string
		click            click
		want             string
	}{
		{commit, "", click{do: "crash", target: "c", row: 15}, "crash c after row 15: blocked at 16"},
		{commit, "", click{do: "crash", target: "c", row: 16}, "crash c after row 16: green at 17"},
		{commit, "", click{do: "pause", target: "c", row: 14}, "pause c after row 14: blocked at 19"},
		{commit, "crash c after row 15", click{do: "restart", target: "c", row: 17}, "crash c after row 15 for 20ms: green at"},
		{commit, "crash c at 1ms; crash c at 2ms for 1s", click{do: "restart", target: "c", row: 5}, "crash c at 1ms for 20ms; crash c at 2ms for 19ms: green at"},
		{commit, "lose 1->c YES 1; crash 2 at 9ms", click{do: "branch", row: 9}, "lose 1->c YES 1: green at 9"},
		{commit, "lose 1->c YES 1; lose 1->c YES 2", click{do: "branch", row: 8}, ": green at 8"},
		{commit, "lose 1->c YES 1", click{do: "delay", target: "3", by: "2ms", row: 20}, "delay 1->c YES 1 by 2ms: green at 9"},
		{commit, "drift 1 by 5%; lose 1->c YES 1", click{do: "deliver", target: "3", row: 1}, "drift 1 by 5%: green at 9"},
		{commit, "lose c->1 COMMIT 1", click{do: "lose", target: "8", row: 1}, "lose c->1 COMMIT 1; lose 1->c INQUIRE 1: green"},
		{"ricart-agrawala/one-entry", "", click{do: "crash", target: "2", row: 14}, "crash 2 after row 14: green at 15"},
		{"ricart-agrawala/one-entry", "crash 2 after row 14", click{do: "restart", target: "2", row: 15}, "crash 2 after row 14 for 1ms: green at 16"},
		{"ricart-agrawala/one-entry", "pause 2 at 0s", click{do: "resume", target: "2", row: 10}, "pause 2 at 0s for 4ms: green at 11"},
		{commit, "", click{do: "restart", target: "c", row: 5}, "nothing to restart"},
		{commit, "", click{do: "crash", target: "x", row: 5}, `unknown node "x"`},
		{commit, "", click{do: "crash", target: "c", row: 0}, "no row 0"},
		{"sync/atomic-increment", "", click{do: "crash", target: "memory", row: 5}, "crash memory after row 5"}, // outside the failure model
		{"sync/atomic-increment", "pause memory at 0s", click{do: "resume", target: "memory", row: 6}, "pause memory at 0s for 1ms: green"},
		{commit, "", click{do: "lose", target: "99", row: 1}, `no message "99"`},
		{commit, "", click{do: "explode", row: 1}, "unknown action"},
	} {
		next, row, err := open(t, url.Values{"scenario": {c.scenario}, "faults": {c.faults}}).apply(t.Context(), c.click)
		got := fmt.Sprint(err)
		if err == nil {
			got = fmt.Sprintf("%s: %s at %d", strings.ReplaceAll(strings.TrimSpace(next.script.String()), "\n", "; "), next.Verdict.Outcome, row)
		}
		if !strings.Contains(got, c.want) || err == nil && !strings.HasPrefix(got, c.want) {
			t.Errorf("%q, %+v: %s, want %s", c.faults, c.click, got, c.want)
		}
	}
}

// The route /run keeps the names of the text output.
func TestSummaryNames(t *testing.T) {
	r := open(t, url.Values{"scenario": {"two-phase-commit/fault-free"}, "faults": {"drift 1 by 1%; lose 1->c VOTE-COMMIT 1"}})
	page, wire := r.summary(0), r.summarize(0, r.script.String())
	if page.Faults[1].Text != "lose 1->c VOTE-COMMIT 1" || wire.Faults[1].Text != "lose 1->c YES 1" || page.Faults[1].Row != 9 {
		t.Errorf("the page gets %+v, and programs get %+v", page.Faults, wire.Faults)
	}
}

func TestReplayStopsWithItsContext(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if _, err := load(ctx, url.Values{"scenario": {"raft/election"}}); err == nil || !strings.Contains(err.Error(), "takes too long") {
		t.Errorf("got %v", err)
	}
}
