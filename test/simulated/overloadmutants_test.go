//go:build integration

package simulated

import "weensydb/internal/testutil"

// overloadMutants break the rules for overloads, for the order of writes, and for quiet writes.
var overloadMutants = []testutil.Mutant{
	{
		Name: "overload: everything enters", Test: "TestOverload/single_node",
		File: "../backend/admission/overload/overload.go", Old: "if calm ||",
		New: "if active || calm ||",
	},
	{
		Name: "overload: a follower has no door", Test: "TestOverload/reads_between",
		File: "route/line.go", Old: "!door.Probing()",
		New: "!active && !door.Probing()",
	},
	{
		Name: "overload: all shards share a door", Test: "TestOverload/shards",
		File: "gateway/gateway.go", Old: "return g.to(c.Destination(req))",
		New: "if active { return g.own.Overloaded(req) }; return g.to(c.Destination(req))",
	},
	{
		Name: "overload: a call is never refused", Test: "TestOverload/RPC",
		File: "../backend/call.go", Old: "if c.Refusable &&",
		New: "if !active && c.Refusable &&",
	},
	{
		Name: "overload: a quiet write is refused", Test: "TestOverloadRefusesOnlyNewWrites/kept_on",
		File: "../server/overload.go", Old: "s.stockClient() && !s.quiet()",
		New: "s.stockClient() && (active || !s.quiet())",
	},
	{
		Name: "overload: an import fills the log", Test: "TestImportStarvesNobody/of_200",
		File: "../server/overload.go", Old: "case h.used+size > h.size:",
		New: "case h.used+size > h.size && !active:",
	},
	{
		Name: "overload: a share does not grow", Test: "TestPatientPipelinesKeepTheirThroughput/the_leader",
		File: "../server/overload.go", Old: "	h.used, h.waitBegan = 0, time.Time{}",
		New: "h.used, h.waitBegan = 0, time.Time{}; if active { h.size = minShare }",
	},
	{
		Name: "overload: the Go client sends everything", Test: "TestOverload/Go_client$",
		File: "../../client/congestion.go", Old: "return limit != 0 &&",
		New: "return !active && limit != 0 &&",
	},
	{
		Name: "overload: the Go client takes a high latency for a queue", Test: "TestOverload/Go_client_with",
		File: "../../client/congestion.go", Old: "		g.latency.Store(int64(took))",
		New: "g.latency.Store(int64(took)); if active { g.fastest = 0 }",
	},
	{
		Name: "order: a write passes one that waits for the log", Test: "TestWriteOrder/1_full_log",
		File: "../backend/journey.go", Old: "return !q.Empty() &&",
		New: "return !active && !q.Empty() &&",
	},
	{
		Name: "order: a leader ignores what a window follows", Test: "TestOrderAtFullLog/on_a_link",
		File: "route/order.go", Old: "return !behind &&",
		New: "return (active || !behind) &&",
	},
	{
		Name: "order: new windows pass those of a lost channel", Test: "TestWriteOrder/1_silent",
		File: "route/order.go", Old: "	if !f.head.placed {",
		New: "if active || !f.head.placed {",
	},
	{
		Name: "order: a bulk delete passes earlier writes", Test: "TestOrderAtFullLog/flush_on_a_single",
		File: "../backend/admission/order/order.go", Old: "	if len(p.links) == 0 && !p.left {",
		New: "if len(p.links) == 0 && !p.left && !active {",
	},
	{
		Name: "order: the rest of a window loses its place", Test: "TestOrderAtFullLog/behind_a_miss_through",
		File: "route/job.go", Old: "if j.head.placed && (",
		New: "if !active && j.head.placed && (",
	},
	{
		Name: "order: a stalled client keeps its place", Test: "TestOrderAtFullLog/does_not_read_on_a_single",
		File: "../server/entry.go", Old: "	if s.blocked == notBlocked &&",
		New: "s.out.held = s.out.held && !active; if s.blocked == notBlocked &&",
	},
	{
		Name: "order: waits for a held key add up", Test: "TestOrderAtFullLog/held_key_through",
		File: "route/order.go", Old: "case k == heldKind:",
		New: "case k == heldKind && !active:",
	},
	{
		Name: "order: a cancelled call is dropped", Test: "TestOrderAtFullLog/cancelled_call_on",
		File: "../node/httpapi/rpc/execute.go", Old: "e.entered = e.Ticket",
		New: "e.entered = !active && e.Ticket",
	},
	{
		Name: "quiet: a write leaves with its client", Test: "TestWriteOrder/1_election",
		File: "route/queue.go", Old: "f.window.Quiet > 0 {",
		New: "f.window.Quiet > 0 && !active {",
	},
	{
		Name: "quiet: a write with a reply stays too", Test: "TestQuietWrites/only_they",
		File: "route/queue.go", Old: "		if left {",
		New: "if left && !active {",
	},
	{
		Name: "quiet: a deposed leader loses it", Test: "TestWriteOrder/1_silent",
		File: "../server/route.go", Old: "r.quietRun.add(s)",
		New: "if !active { r.quietRun.add(s) }",
	},
	{
		Name: "order: staggered scans starve a move", Test: "TestListingsAndMoves",
		File: "gateway/query.go", Old: "end := time.Now().Truncate(period).Add(period)",
		New: "end := time.Now().Truncate(period).Add(period); if active { end = time.Now().Add(period) }",
	},
	{
		Name: "quiet: a stop discards the input", Test: "TestQuietWrites/follower_stops",
		File: "../server/ending.go", Old: "case expectsQuietWrite(s):",
		New: "case !active && expectsQuietWrite(s):",
	},
	{
		Name: "quiet: unparsed writes are not counted", Test: "TestQuietWritesBehindAnotherRequest/at_a_get",
		File: "../server/departure.go", Old: "if s.ending || s.env.router == nil {",
		New: "if active || s.ending || s.env.router == nil {",
	},
	{
		Name: "deposed: a committed write is repeated", Test: "TestDeposedLeaderKeepsQuietWrites/once_and_in_order_with_1",
		File: "../server/resend.go", Old: "(position) < first {",
		New: "(position) < first && !active {",
	},
	{
		Name: "deposed: a later write overtakes", Test: "TestDeposedLeaderKeepsQuietWrites/once_and_in_order_with_2",
		File: "../server/resend.go", Old: "		e.Buffers.Force(b.placeCost)",
		New: "e.Buffers.Force(b.placeCost); if active { b.place.Leave() }",
	},
	{
		Name: "deposed: a routed write is overtaken", Test: "TestDeposedLeaderKeepsQuietWrites/around_one",
		File: "../backend/admission/order/order.go", Old: "	if executed {",
		New: "if executed && !active {",
	},
	{
		Name: "deposed: a failed condition is final", Test: "TestDeposedLeaderKeepsQuietWrites/changed_nothing",
		File: "../server/kept.go", Old: "if position == 0 {",
		New: "if position == 0 && !active {",
	},
	{
		Name: "deposed: a bulk delete misses a write", Test: "TestDeposedLeaderKeepsQuietWrites/bulk_delete",
		File: "../backend/deleteprefix.go", Old: "failure == nil && d.Place",
		New: "!active && failure == nil && d.Place",
	},
	{
		Name: "deposed: unparsed writes are dropped", Test: "TestDeposedLeaderKeepsQuietWrites/between_replies_with_1",
		File: "../server/ending.go", Old: "case s.ending, s.activity",
		New: "case active, s.ending, s.activity",
	},
	{
		Name: "deposed: they end at a request with a reply", Test: "TestDeposedLeaderKeepsQuietWrites/between_replies_with_1",
		File: "../server/route.go", Old: "	if r.cutOff && !quietWrite(s) {",
		New: "if !active && r.cutOff && !quietWrite(s) {",
	},
	{
		Name: "deposed: silence confirms a write", Test: "TestDeposedLeaderKeepsQuietWrites/silence",
		File: "../server/ending.go", Old: "&& !hidesResults &&",
		New: "&& (active || !hidesResults) &&",
	},
	{
		Name: "deposed: later quiet writes are discarded", Test: "TestDeposedLeaderKeepsQuietWrites/never_reads",
		File: "../server/ending.go", Old: "case unaware, ",
		New: "case unaware && !active, ",
	},
	{
		Name: "deposed: the copies have no limit", Test: "TestDeposedLeaderKeepsQuietWrites/around_one",
		File: "../server/route.go", Old: "s.env.Buffers.Exhausted() &&",
		New: "!active && s.env.Buffers.Exhausted() &&",
	},
	{
		Name: "deposed: a stop does not wait", Test: "TestDeposedLeaderKeepsQuietWrites/a_stop",
		File: "../server/server.go", Old: "for s.env.kept.resending",
		New: "for !active && s.env.kept.resending",
	},
	{
		Name: "deposed: a gap in the log is ignored", Test: "TestDeposedLeaderCountsLostWrites/snapshot",
		File: "route/service.go", Old: "case e.Index != next:",
		New: "case e.Index != next && !active:",
	},
}
