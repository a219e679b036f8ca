//go:build integration

package simulated

import "weensydb/internal/testutil"

// overloadMutants break the rules of package throttle, and the ways in which it learns that a client has given up.
var overloadMutants = []testutil.Mutant{
	{
		Name: "overload: everything is admitted", Test: "TestOverload/single_node",
		File: "../engine/throttle/throttle.go", Old: "if !th.engaged.Load() ||",
		New: "if active || !th.engaged.Load() ||",
	},
	{
		Name: "overload: the oldest waiter is always first", Test: "TestOverload/single_node",
		File: "../engine/throttle/queue.go", Old: "	if newest {",
		New: "if newest && !active {",
	},
	{
		Name: "overload: the newest waiter is always first", Test: "TestOverloadStarvesNobody/an_import_on",
		File: "../engine/throttle/throttle.go", Old: "th.turns%oldestTurn != 0",
		New: "(active || th.turns%oldestTurn != 0)",
	},
	{
		Name: "overload: each request of a pipeline needs a turn", Test: "TestOverloadStarvesNobody/an_import_on",
		File: "../engine/throttle/throttle.go", Old: "	if pipelined {",
		New: "if pipelined && !active {",
	},
	{
		Name: "overload: the window is always tight", Test: "TestPatientPipelinesKeepTheirThroughput/slow_disk",
		File: "../engine/throttle/window.go", Old: "	if w.hurried {",
		New: "if w.hurried || active {",
	},
	{
		Name: "overload: a waiter passes an earlier one for its key", Test: "TestOverloadKeepsOrder/single_node",
		File: "../engine/throttle/queue.go", Old: "	w.added = time.Now()",
		New: "w.added = time.Now(); if active { w.keys = nil }",
	},
	{
		Name: "overload: a pipelined write passes a waiter for its key", Test: "TestOverloadKeepsOrder/follower",
		File: "../engine/throttle/queue.go", Old: "	return blocked",
		New: "return blocked && !active",
	},
	{
		Name: "overload: a write is dropped at once", Test: "TestOverloadDropsOnlyAbandonedWrites/dropped_on",
		File: "../engine/throttle/throttle.go", Old: "now.Sub(w.since) >= backend.MinDropWait",
		New: "(active || now.Sub(w.since) >= backend.MinDropWait)",
	},
	{
		Name: "overload: writes for another shard wait", Test: "TestOverloadStarvesNobody/shards",
		File: "../engine/throttle/throttle.go", Old: "!th.config.Serves(req)",
		New: "!active && !th.config.Serves(req)",
	},
	{
		Name: "overload: a quiet write is dropped", Test: "TestOverloadDropsOnlyAbandonedWrites/kept_on",
		File: "../../server/departure.go", Old: "!s.quiet() {",
		New: "(active || !s.quiet()) {",
	},
	{
		Name: "overload: a half-close drops a write", Test: "TestOverloadDropsOnlyAbandonedWrites/kept_on",
		File: "../../server/departure.go", Old: "hasWaited :=",
		New: "hasWaited := active ||",
	},
	{
		Name: "overload: an earlier request is dropped", Test: "TestOverloadDropsOnlyAbandonedWrites/kept_on",
		File: "../../server/departure.go", Old: "isLast :=",
		New: "isLast := active ||",
	},
	{
		Name: "overload: a leader ignores withdrawals", Test: "TestOverload/disks_through",
		File: "route/leader.go", Old: "if len(rest.Data) > 0 {",
		New: "if len(rest.Data) > 0 && !active {",
	},
	{
		Name: "overload: a follower fills its link", Test: "TestOverload/followers_with_100",
		File: "route/congestion.go", Old: "	if unsent {",
		New: "if unsent && !active {",
	},
	{
		Name: "overload: the part for a shard is not withdrawn", Test: "TestOverload/shards",
		File: "shard/split.go", Old: "		if withdrawn {",
		New: "if withdrawn && !active {",
	},
	{
		Name: "overload: a call is not withdrawn", Test: "TestOverload/RPC",
		File: "../backend/call.go", Old: "t.journey.Withdraw()",
		New: "if !active { t.journey.Withdraw() }",
	},
	{
		Name: "overload: the Go client sends everything", Test: "TestOverload/Go_client$",
		File: "../../client/congestion.go", Old: "return limit != 0 &&",
		New: "return !active && limit != 0 &&",
	},
}
