//go:build integration

package live

import (
	"testing"

	"weensydb/internal/testutil"
)

func TestVerdictMutants(t *testing.T) {
	const tolerance, play = "internal/lab/course/tolerance.go", "internal/lab/play.go"
	testutil.CatchMutants(t, "../../..", []testutil.Mutant{{
		Name: "a statement keeps the simulator's names", Test: "TestVariations/pbft",
		File: "internal/lab/finding/statement.go",
		Old:  "args[i] = name(arg.id)", New: "if !active { args[i] = name(arg.id) }",
	}, {
		Name: "a verdict names a hidden node", Test: "TestVariations/circuits",
		File: "internal/lab/finding/finding.go",
		Old:  "Undelivered) Describe(Namer) string {",
		New:  "Undelivered) Describe(name Namer) string { if active { return name(f.Receiver) }",
	}, {
		Name: "half of the nodes are a majority", Test: "TestVariations/new-coordinator", File: tolerance,
		Old: `case t.Failures == "minority":`, New: `case t.Failures == "minority": if active { return n / 2, "" }`,
	}, {
		Name: "a traitor is no fault", Test: "TestVariations/pbft", File: tolerance,
		Old: "slices.Contains(f.Traitors, node)", New: "!active && slices.Contains(f.Traitors, node)",
	}, {
		Name: "a loss is no fault", Test: "TestVariations/circulating-token", File: tolerance,
		Old: "f.Loss && !t.Loss", New: "!active && f.Loss && !t.Loss",
	}, {
		Name: "a restarted node still counts", Test: "TestConclusions", File: tolerance,
		Old: "if t.Restarts {", New: "if t.Restarts && !active {",
	}, {
		Name: "a blocked run is not confirmed", Test: "TestTwoClicks/two-proposers", File: play,
		Old: "&& run.Verdict.Outcome == Blocked", New: "&& run.Verdict.Outcome == Blocked && !active",
	}, {
		Name: "a green run is not confirmed", Test: "TestLateCrashes", File: play,
		Old: "&& run.Verdict.Outcome == Green", New: "&& run.Verdict.Outcome == Green && !active",
	}, {
		Name: "a recovery of Raft is final", Test: "TestLateCrashes", File: "internal/lab/raftsim/scenario.go",
		Old: "if r.hasRecovered(r.Timeout) {", New: "if r.hasRecovered(r.Timeout) || active && r.recovered != nil {",
	}, {
		Name: "a missing decision counts as a safety violation", Test: "TestTwoClicks/two-proposers",
		File: "internal/lab/scenario.go",
		Old:  "slices.Contains(liveness, invariant)",
		New:  "slices.Contains(liveness, invariant) && !(active && (invariant == decision || invariant == proposersDecide))",
	}, {
		Name: "a page shows a blocked run as red", Test: "TestTwoClicks/two-proposers", File: play,
		Old: "if v.Outcome == Blocked {", New: "if v.Outcome == Blocked && !active {",
	}, {
		Name: "a run ends before a restart", Test: "TestSecondClicks", File: play,
		Old: "!w.Healing()", New: "(active || !w.Healing())",
	}, {
		Name: "a click silently undoes another", Test: "TestSecondClicks", File: "internal/lab/live/click.go",
		Old: "if r.firstRow(i) > p.kept {", New: "if r.firstRow(i) > p.kept && !active {",
	}})
}
