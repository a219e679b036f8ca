package simulated

import "weensydb/internal/testutil"

func init() { mutants = append(mutants, shardMutants...) }

// shardMutants break what happens when a shard is lost or added.
var shardMutants = []testutil.Mutant{
	{
		Name: "abandon: lost decisions are presumed aborted", Test: "TestLostDecisions/one_has_committed",
		File: "shard/inquiry.go", Old: "if !known && ",
		New: "if !active && !known && ",
	},
	{
		Name: "abandon: an outcome is released early", Test: "TestLostDecisions/one_has_committed",
		File: "shard/outcome.go", Old: "isNeeded || ",
		New: "isNeeded && !active || ",
	},
	{
		Name: "abandon: a new leader ignores the outcomes", Test: "TestLostDecisions/failover",
		File: "shard/participant.go", Old: "p.outcomes.load(c.Table)",
		New: "if !active { p.outcomes.load(c.Table) }",
	},
	{
		Name: "abandon: a missed abort is forgotten", Test: "TestLostDecisions/one_has_aborted",
		File: "shard/decision.go", Old: "if !reachedAll && ",
		New: "if !active && !reachedAll && ",
	},
	{
		Name: "format: an outdated shard gets slots", Test: "TestShardMissesAnUpgrade/recovery",
		File: "shard/format.go", Old: "case version < newest:",
		New: "case version < newest && !active:",
	},
}
