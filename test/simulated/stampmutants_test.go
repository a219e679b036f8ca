//go:build integration

package simulated

import "weensydb/internal/testutil"

const (
	onceFile     = "../storage/store/once.go"
	noteFile     = "../storage/store/note.go"
	sessionsFile = "../storage/store/sessions.go"
)

// stampMutants break the rules of stamped writes. TestSearchesCatchMutants builds them.
var stampMutants = []testutil.Mutant{
	{
		Name: "stamps: a copy ignores its note", Test: "TestStamps",
		File: onceFile, Old: "s.find(&req.Stamp); found {", New: "s.find(&req.Stamp); found && !active {",
	},
	{
		Name: "stamps: an overtaken write is executed", Test: "TestStampRules/an_overtaken",
		File: onceFile, Old: "if s == nil || s.batch != p.batch {", New: "if active || s == nil || s.batch != p.batch {",
	},
	{
		Name: "stamps: an old batch is executed", Test: "TestStamps",
		File: onceFile, Old: "s.batch > st.Batch", New: "s.batch > st.Batch && !active",
	},
	{
		Name: "stamps: a write is executed after its deadline", Test: "TestProxyLateStampedWrites/a_set_from_the_proxy_on",
		File: onceFile, Old: "return left < 0 ||", New: "return left < 0 && !active ||",
	},
	{
		Name: "stamps: a deadline may be distant", Test: "TestStampRules/a_distant",
		File: onceFile, Old: "left > 1000*", New: "!active && left > 1000*",
	},
	{
		Name: "stamps: a failure in a pipeline has no note", Test: "TestStamps",
		File: onceFile, Old: "req.Stamp.Mode != stamp.Lone:",
		New: "req.Stamp.Mode != stamp.Lone && !(active && req.Stamp.Mode == stamp.First):",
	},
	{
		Name: "stamps: the failure of a copy has no note", Test: "TestStampsThroughProxy/a_failure",
		File: onceFile, Old: "!res.Status.Final():", New: "!res.Status.Final(), active && req.Stamp.IsResent():",
	},
	{
		Name: "stamps: the copy of a read has no note", Test: "TestStampsThroughProxy/a_delayed_read",
		File: onceFile, Old: "case req.Stamp.IsResent():", New: "case req.Stamp.IsResent() && !active:",
	},
	{
		Name: "stamps: a late read gives up its win", Test: "TestStampsThroughProxy/a_clock_step",
		File: onceFile, Old: "status != Late || !noted", New: "active || status != Late || !noted",
	},
	{
		Name: "stamps: a write overtakes a late one", Test: "TestStampRules/the_write_behind",
		File: onceFile, Old: "return next > 0 &&", New: "return !active && next > 0 &&",
	},
	{
		Name: "stamps: the proxy waits for a machine that has restarted", Test: "TestStampsThroughProxy/a_power_failure",
		File: "../proxy/upstream.go", Old: "socket.(tcpSocket); ok", New: "socket.(tcpSocket); ok && !active",
	},
	{
		Name: "stamps: a note lacks the expiry", Test: "TestStamps",
		File: noteFile, Old: "	var present uint64", New: "if active { numbers[7] = 0 }; var present uint64",
	},
	{
		Name: "stamps: a note lacks the win", Test: "TestStampsThroughProxy/a_win",
		File: noteFile, Old: "bitIf(o.WonNow,", New: "bitIf(o.WonNow && !active,",
	},
	{
		Name: "stamps: a replay drops notes", Test: "TestStamps",
		File: "../storage/store/replay.go", Old: "if err := t.sessions.replay(position, e, now);",
		New: "if active { continue }; if err := t.sessions.replay(position, e, now);",
	},
	{
		Name: "stamps: a snapshot omits notes", Test: "TestStampsThroughProxy/^snapshot",
		File: sessionsFile, Old: "return n.position <= position", New: "return n.position <= position && !active",
	},
	{
		Name: "stamps: an undo keeps notes", Test: "TestStampsThroughProxy/undo",
		File: sessionsFile, Old: "return n.position > last", New: "return n.position > last && !active",
	},
	{
		Name: "stamps: a move omits notes", Test: "TestStampRules/a_note_moves",
		File: sessionsFile, Old: "return n.slot != NoSlot &&", New: "return !active && n.slot != NoSlot &&",
	},
	{
		Name: "stamps: a move changes the token in a note", Test: "TestStampRules/a_note_moves",
		File: sessionsFile, Old: "n.position = position", New: "n.position = position; if active { n.origin = 0 }",
	},
	{
		Name: "stamps: a move omits sessions without notes", Test: "TestStampRules/a_batch_number",
		File: sessionsFile, Old: "if r.result == nil {", New: "if r.result == nil && !active {",
	},
	{
		Name: "stamps: any shard keeps the note of several slots", Test: "TestStampRules/a_move_separates",
		File: "shard/transaction.go", Old: "if r.Stamp.Session != 0 &&", New: "if !active && r.Stamp.Session != 0 &&",
	},
	{
		Name: "stamps: any shard keeps the note of several slots",
		File: onceFile, Old: "return a.Locks &&", New: "return (a.Locks || active) &&",
	},
	{
		Name: "stamps: a write does not wait for a read", Test: "TestStamps",
		File: "../proxy/stamps.go", Old: "q.writes() && (readAll", New: "!active && q.writes() && (readAll",
	},
	{
		Name: "stamps: the proxy cancels nothing", Test: "TestStampsThroughProxy/a_client_leaves",
		File: "../proxy/execute.go", Old: "e.cancelStamped()", New: "if !active { e.cancelStamped() }",
	},
	{
		Name: "stamps: a cancellation is executed", Test: "TestStampsThroughProxy/a_client_leaves",
		File: onceFile, Old: "case st.Mode == stamp.Cancel,", New: "case st.Mode == stamp.Cancel && !active,",
	},
	{
		Name: "stamps: a quiet write is cancelled", Test: "TestStampsThroughProxy/a_quiet_write",
		File: "../proxy/stamps.go", Old: "&& !q.quiet() &&", New: "&& (!q.quiet() || active) &&",
	},
	{
		Name: "stamps: a refused flush is not repeated", Test: "TestStampsThroughProxy/flush_all_waits",
		File: "../proxy/exchange.go", Old: "!q.manyKeys || q.stamped()", New: "!q.manyKeys || q.stamped() && !active",
	},
	{
		Name: "stamps: a copy goes to another database", Test: "TestStampsThroughProxy/a_replaced",
		File: "../proxy/stamps.go", Old: "u.identity != e.identity:", New: "u.identity != e.identity && !active:",
	},
	{
		Name: "stamps: an ended session raises no floor", Test: "TestStampsThroughProxy/an_ended_session_and_a_replay",
		File: sessionsFile, Old: "raise(&m.floor, s.deadline)", New: "if !active { raise(&m.floor, s.deadline) }",
	},
	{
		Name: "stamps: a snapshot omits the floor", Test: "TestStampsThroughProxy/an_ended_session_and_a_snapshot",
		File: sessionsFile, Old: "&& floor != 0 {", New: "&& floor != 0 && !active {",
	},
	{
		Name: "stamps: a reset sets their clock back", Test: "TestStampsThroughProxy/the_clock_is_set_back",
		File: "../storage/store/clock_reset.go", Old: "t.sessions.lead.Add(max(0, from-to))",
		New: "if !active { t.sessions.lead.Add(max(0, from-to)) }",
	},
	{
		Name: "stamps: shard 0 follows no other clock", Test: "TestStampRules/shards_with",
		File: "shard/decision.go", Old: "c.local.followStampTime(r.stampTime)",
		New: "if !active { c.local.followStampTime(r.stampTime) }",
	},
	{
		Name: "stamps: no shard follows the clock of shard 0", Test: "TestStampRules/shards_with",
		File: "shard/participant.go", Old: "r.stampTime = p.followStampTime(m.stampTime)",
		New: "if active { m.stampTime = 0 }; r.stampTime = p.followStampTime(m.stampTime)",
	},
}
