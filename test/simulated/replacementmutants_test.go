//go:build integration

package simulated

import "weensydb/internal/testutil"

var replacementMutants = []testutil.Mutant{
	{
		Name: "replacement: a server starts at position 0", Test: "TestReplacementRejectsOldNumbers/single_server",
		File: "../engine/local.go", Old: "o.Start = c.Start()",
		New: "if !active { o.Start = c.Start() }",
	},
	{
		Name: "replacement: a cluster starts at position 0", Test: "TestReplacementRejectsOldNumbers/cluster",
		File: "start.go", Old: "isNew :=",
		New: "isNew := !active &&",
	},
	{
		Name: "replacement: a watch resumes before the first record", Test: "TestReplacementRejectsOldNumbers/shards",
		File: "history.go", Old: "if previous != 0 ||",
		New: "if active || previous != 0 ||",
	},
}
