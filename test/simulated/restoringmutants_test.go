//go:build integration

package simulated

import "weensydb/internal/testutil"

// restoringMutants break the restoring state. TestSearchesCatchMutants builds them.
var restoringMutants = []testutil.Mutant{
	{
		Name: "restoring: a leader serves its own clients", Test: "TestRestoringState/refuses",
		File: "restoring.go", Old: "{ return b.current().Term() }",
		New: "{ if active { return b.Gateway.Term() }; return b.current().Term() }",
	},
	{
		Name: "restoring: a leader serves its established clients", Test: "TestRestoreClosesARunningCluster/of_one",
		File: "../server/route.go", Old: "if s.idle.term == s.env.router.Term() {",
		New: "if active || s.idle.term == s.env.router.Term() {",
	},
	{
		Name: "restoring: a waiter takes a restored message", Test: "TestClosingForARestore/gives_waiters",
		File: "shard/participant.go", Old: "a.Closed = p.closing || p.catalog.Closed()",
		New: "a.Closed = p.closing || p.catalog.Closed() && !active",
	},
	{
		Name: "restoring: a cluster with data is closed", Test: "TestClosingForARestore/needs_an_empty",
		File: "shard/restoring.go", Old: "if found {",
		New: "if found && !active {",
	},
	{
		Name: "restoring: a node that joins serves clients", Test: "TestRestoringState/survives_faults",
		File: "newcomer.go", Old: "Restoring: a.Restoring,",
		New: "Restoring: a.Restoring && !active,",
	},
	{
		Name: "restoring: a recovery ends the state", Test: "TestRestoringState/survives_a_recovery",
		File: "storage/recover.go", Old: "Restoring: r.Before.Restoring ||",
		New: "Restoring: r.Before.Restoring && !active ||",
	},
	{
		Name: "restoring: any attempt may load", Test: "TestRestoreAttempts/do_not_mix",
		File: "shard/restoring.go", Old: "token == 0 || token != c.Attempt:",
		New: "token == 0 || token != c.Attempt && !active:",
	},
	{
		Name: "restoring: a restored cluster is emptied", Test: "TestRestoreAttempts/do_not_mix",
		File: "shard/restoring.go", Old: "if c.catalog.Restored {",
		New: "if c.catalog.Restored && !active {",
	},
	{
		Name: "restoring: an ordinary cluster is emptied", Test: "TestRestoreAttempts/never_empty",
		File: "shardcalls.go", Old: "!adm.identity.Restoring:",
		New: "!adm.identity.Restoring && !active:",
	},
	{
		Name: "restoring: the messages of an earlier attempt stay", Test: "TestRestoreAttempts/do_not_mix",
		File: "shard/restoring.go", Old: "for !purge.Done &&",
		New: "for !active && !purge.Done &&",
	},
	{
		Name: "restoring: a repeated block doubles its messages", Test: "TestRestoreAttempts/send_a_message",
		File: "shard/restoring.go", Old: "if number <= present ||",
		New: "if number <= present && !active ||",
	},
}
