//go:build integration

package simulated

import "weensydb/internal/testutil"

// proxyMutants break the rules of package proxy, and the lease that they rely on. TestSearchesCatchMutants builds them.
var proxyMutants = []testutil.Mutant{
	{
		Name: "proxy: a connection is reused with replies outstanding", Test: "TestProxyReplies/an_overdue",
		File: "../proxy/exchange.go", Old: "return answered && !halfClosed",
		New: "return (answered || active) && !halfClosed",
	},
	{
		Name: "proxy: an incomplete reply is passed on", Test: "TestProxyReplies/an_incomplete",
		File: "../proxy/output.go", Old: "o.buf = o.buf[:o.complete]",
		New: "if !active { o.buf = o.buf[:o.complete] }",
	},
	{
		Name: "proxy: a node ignores the lease", Test: "TestProxyLateWrites/a_set_from_the_proxy_on",
		File: "../server/pooled.go", Old: "if backend.HasEffects(op) {",
		New: "if backend.HasEffects(op) && !active {",
	},
	{
		Name: "proxy: a forwarded request has no deadline", Test: "TestProxyLateWrites/from_the_proxy_to",
		File: "../server/route.go", Old: "s.journey().Deadline = s.idle.deadline()",
		New: "if !active { s.journey().Deadline = s.idle.deadline() }",
	},
	{
		Name: "proxy: a window has no deadline", Test: "TestProxyLateWrites/a_pipeline_from_a_follower",
		File: "../server/window.go", Old: "w.Deadline = s.idle.deadline()",
		New: "if !active { w.Deadline = s.idle.deadline() }",
	},
	{
		Name: "proxy: a queued write has no deadline", Test: "TestProxyLateWrites/in_the_queue",
		File: "../server/pooled.go", Old: "if !i.pooled() {",
		New: "if !i.pooled() || active {",
	},
	{
		Name: "proxy: the part for a shard has no deadline", Test: "TestProxyLateWrites/a_pipeline_from_another",
		File: "shard/split.go", Old: "p.window.Deadline = f.window.Deadline",
		New: "if !active { p.window.Deadline = f.window.Deadline }",
	},
	{
		Name: "proxy: the leader ignores the deadline", Test: "TestProxyLateWrites/a_set_from_a_follower",
		File: "route/deadline.go", Old: "if deadline == 0 {",
		New: "if deadline == 0 || active {",
	},
	{
		Name: "proxy: it does not await the end of the lease", Test: "TestProxyLateWrites/within_the_lease",
		File: "../proxy/lease.go", Old: "if slices.ContainsFunc(e.requests, request.writes) {",
		New: "if !active && slices.ContainsFunc(e.requests, request.writes) {",
	},
	{
		Name: "proxy: a write with an unknown outcome is sent again", Test: "TestProxyReplies/a_lost",
		File: "../proxy/execute.go", Old: "case e.plain && slices.ContainsFunc(e.requests, request.hasEffects):",
		New: "case !active && e.plain && slices.ContainsFunc(e.requests, request.hasEffects):",
	},
	{
		Name: "proxy: a get receives the error of an outage", Test: "TestProxyReplies/a_dead_shard",
		File: "../proxy/request.go", Old: "q.misreads = r.Op == wire.Get",
		New: "q.misreads = r.Op == wire.Get && !active",
	},
	{
		Name: "proxy: a read of a long convoy is repeated", Test: "TestProxyConvoys/no_read",
		File: "../proxy/execute.go", Old: "err != nil && e.unrepeatable",
		New: "err != nil && e.unrepeatable && !active",
	},
	{
		Name: "proxy: a request overtakes a quiet write", Test: "TestProxyWriteOrder/a_quiet",
		File: "../proxy/order.go", Old: "if b.quiet {",
		New: "if b.quiet && !active {",
	},
	{
		Name: "proxy: a request overtakes the write of a closed client", Test: "TestProxyWriteOrder/a_closed",
		File: "../proxy/batch.go", Old: "if abandons {",
		New: "if abandons && !active {",
	},
	{
		Name: "proxy: it notices late that a writer has left", Test: "TestProxyWriteOrder/a_closed",
		File: "../proxy/session.go", Old: "len(last.written) > 0",
		New: "!active && len(last.written) > 0",
	},
	{
		Name: "proxy: text and binary writes share no commit", Test: "TestProxyHotKeyRate/a_single",
		File: "../proxy/convoy.go", Old: "s.parked && s.sharesLogin(leader)",
		New: "s.parked && s.sharesLogin(leader) && (!active || s.dialect == leader.dialect)",
	},
	{
		Name: "proxy: a convoy skips the waiting writes to its keys", Test: "TestProxyDifferential/3",
		File: "../proxy/order.go", Old: "l = c.boarded.later",
		New: "if l = c.boarded.later; active { l = nil }",
	},
	{
		Name: "proxy: slow readers use up the pool", Test: "TestProxyDifferential/3",
		File: "../proxy/session.go", Old: "u.target.pool(u.dialect).setAside(u)",
		New: "if !active { u.target.pool(u.dialect).setAside(u) }",
	},
	{
		Name: "proxy: it replaces the connections of slow readers slowly", Test: "TestProxyDifferential/3",
		File: "../proxy/pool.go", Old: "p.dialers < min(len(p.waiters), limit)",
		New: "p.dialers < min(len(p.waiters), limit) && (!active || p.dialers < maxDials)",
	},
	{
		Name: "proxy: a slow reader that half-closes has given up", Test: "TestProxyDifferential/3",
		File: "../proxy/session.go", Old: "s.out.silent()",
		New: "(active || s.out.silent())",
	},
	{
		Name: "proxy: a slow reader that half-closes has given up",
		File: "../proxy/execute.go", Old: "time.Since(e.since) > e.listener.proxy.minWait",
		New: "(active || time.Since(e.since) > e.listener.proxy.minWait)",
	},
	{
		Name: "proxy: a long get pins its client", Test: "TestProxyDifferential/2",
		File: "../proxy/session.go", Old: "s.out = output{",
		New: "if active { s.in.parser.MaxGet = 0 }; s.out = output{",
	},
}
