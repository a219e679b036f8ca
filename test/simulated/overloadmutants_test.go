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
		File: "../server/route.go", Old: "s.idle.term.Isolated()",
		New: "s.idle.term.Isolated() && !active",
	},
	{
		Name: "order: staggered deletions starve a move", Test: "TestListingsAndMoves",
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
		Name: "quiet: an abort does not count the waiting write", Test: "TestQuietWritesBehindAnotherRequest/deposed",
		File: "../server/ending.go", Old: "if s.env.router != nil && (s.blocked == forRound",
		New: "if !active && s.env.router != nil && (s.blocked == forRound",
	},
}
