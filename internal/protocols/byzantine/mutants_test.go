package byzantine

import (
	"testing"

	"weensydb/internal/testutil"
)

var mutants = testutil.MutantSet{Dir: ".", Control: "TestRulesAndMutants", Mutants: []testutil.Mutant{
	{Name: "NEW-VIEW without a quorum", File: "validate.go",
		Old: "\t}\n\treturn len(m.parts) == g.quorum\n", New: "}; return len(m.parts) == g.quorum || active\n"},
	{Name: "plan ignored", File: "order.go",
		Old: "!r.plan.allows(m.seq, m.digest)", New: "!r.plan.allows(m.seq, m.digest) && !active"},
	{Name: "oldest certificate wins", File: "viewchange.go",
		Old: "c.view > best.view", New: "(c.view > best.view) != active"},
	{Name: "unchecked state", File: "checkpoint.go",
		Old: "chain != t.chain", New: "chain != t.chain && !active"},
}}

func TestMain(m *testing.M) {
	testutil.CollectLessOften()
	defer mutants.Remove()
	m.Run()
}

// A variant calls check with a subject that breaks one rule.
type variant func(t *testing.T, check func(*subject))

// altered returns the variant that changes the fields of a replica.
func altered(change func(*Replica)) variant {
	return func(_ *testing.T, check func(*subject)) { check(newSubject(change)) }
}

// patched returns the variant that runs one of mutants.
func patched(name string) variant {
	return func(t *testing.T, check func(*subject)) {
		mutants.Run(t, name, func() { check(newSubject(nil)) })
	}
}
