package founding

import (
	"strings"
	"testing"

	"weensydb/internal/testutil"
)

// mutants break rules 1 to 6, in this order, and then those for permits.
var mutants = testutil.MutantSet{Dir: ".", Control: "TestExactlyOneClusterIsFounded", Mutants: []testutil.Mutant{
	{Name: "members ignored", File: "machine.go",
		Old: "len(members) > 0", New: "len(members) > 0 && !active"},
	{Name: "silent addresses ignored", File: "machine.go",
		Old: "recalled); len(failures) > 0", New: "recalled); len(failures) > 0 && !active"},
	{Name: "pledge without agreement", File: "machine.go",
		Old: "s.Sees != m.sees", New: "s.Sees != m.sees && !active"},
	{Name: "founding without all pledges", File: "machine.go",
		Old: "s.Pledged != m.sees", New: "s.Pledged != m.sees && !active"},
	{Name: "founder joins as a new node", File: "machine.go",
		Old: "a.Cluster == pledged", New: "a.Cluster == pledged && !active"},
	{Name: "pledged nodes forgotten", File: "machine.go",
		Old: "Recalled() []Node {", New: "Recalled() []Node { if active { return nil }"},
	{Name: "one process for all permits", File: "machine.go",
		Old: "m.Self.Process = process", New: "if !active { m.Self.Process = process }"},
	{Name: "different permits mixed", File: "machine.go",
		Old: "s.Permit != own.Permit:", New: "s.Permit != own.Permit && !active:"},
	{Name: "a new permit drops the pledge", File: "machine.go",
		Old: "m.Settings = settings", New: "m.Settings = settings; if active { m.Record.Pledge = Plan{} }"},
}}

func TestMain(m *testing.M) {
	testutil.CollectLessOften()
	defer mutants.Remove()
	m.Run()
}

func TestExplorationCatchesEachBrokenRule(t *testing.T) {
	for _, m := range []struct{ name, failure string }{
		{"members ignored", "second cluster"},
		{"silent addresses ignored", "second cluster"},
		{"pledge without agreement", "stuck"},
		{"founding without all pledges", "stuck"},
		{"founder joins as a new node", "stuck"},
		{"pledged nodes forgotten", "second cluster"},
		{"one process for all permits", "different settings"},
		{"different permits mixed", "different settings"},
		{"a new permit drops the pledge", "stuck"},
	} {
		t.Run(m.name, func(t *testing.T) {
			mutants.Run(t, m.name, func() { wantFailure(t, m.failure) })
		})
	}
}

func wantFailure(t *testing.T, want string) {
	for seed := range uint64(1000) {
		for _, s := range scenarios {
			if failure, _ := play(s, seed); strings.Contains(failure, want) {
				t.Logf("%s, seed %d: %s", s.name, seed, failure)
				return
			}
		}
	}
	t.Errorf("no run ends with %q", want)
}
