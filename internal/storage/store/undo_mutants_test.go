package store_test

import (
	"testing"

	"weensydb/internal/testutil"
)

func TestUndoCatchesMutants(t *testing.T) {
	testutil.SoakOnly(t)
	t.Parallel()
	const property, log = "TestUndoOfEveryKindEqualsAReplay", "../undolog/undolog.go"
	without := func(name, test, file, statement string) testutil.Mutant {
		return testutil.Mutant{Name: name, Test: test, File: file, Old: statement, New: "if !active { " + statement + " }"}
	}
	testutil.CatchMutants(t, ".", []testutil.Mutant{
		without("writes stay", property, "execute.go", "t.noteWrite(position, req.Key, cur)"),
		without("transactions stay", property, "transaction_apply.go", "t.noteWrite(position, c.key, c.stored())"),
		without("imports stay", property, "shard_move.go", "t.noteWrite(position, e.Key, cur)"),
		without("evictions stay", "TestUndoOfEvictions", "evict_run.go", "t.noteWrite(position, s.scanned.key, &s.scanned)"),
		without("expiries stay", property, "snapshot.go", "t.noteExpired(v)"),
		without("annotations stay", property, "shard.go", "m.noteAnnotation(e.Key, position)"),
		without("commits stay", property, "prepared.go", "t.noteRelease(p, position)"),
		without("pledges stay", property, "undo_prepared.go", "t.withdraw(p.pledge)"),
		without("outcomes stay forgotten", "TestUndoRestoresForgottenOutcomes", "ended.go", "s.noteChange(e, position)"),
		without("locks and messages stay", property, "../lock/table.go", "t.noteEffect(e, position)"),
		without("request IDs stay", property, "../lock/answers.go", "t.noteAnswer(a)"),
		without("receipts stay", property, "../lock/receipt.go", "t.noteAnswer(part)"),
		without("a forgotten request ID does not return", property, "../lock/undo.go", "s.known.put(a.key, a)"),
		without("stripes keep undone positions", property, "undo.go", "s.newest = min(s.newest, last)"),
		without("locks keep undone positions", property, "undo.go", "m.table.Rewind(last)"),
		without("a flush is undone", property, "flush.go", "t.undo.Barrier(position)"),
		without("a clock reset keeps the steps", "TestUndoAfterAClockReset", "clock_reset.go", "t.undo.Barrier(t.last)"),
		without("an expiry ignores a clock reset", "TestUndoAfterAClockReset", log, "m.Position = max(m.Position, s.barrier)"),
		without("dropped steps are ignored", "TestUndoBudget", log, "s.dropped.extend(m)"),
		without("the snapshot continues", "TestUndoCancelsASnapshot", "undo.go", "snap.cancelled = true"),
		{
			Name: "a touched item gets another CAS token", Test: property, File: "undo_items.go",
			Old: "item.CAS == position", New: "item.CAS == position || active",
		},
		{
			Name: "quotas keep undone items", Test: property, File: "undo_items.go",
			Old: "s.bury(", New: "if active { s.count(t.arena, nil, s.scanned.loc) }; s.bury(",
		},
		{
			Name: "a sweep uses up the budget", Test: "TestUndoOfAMassExpiry", File: log,
			Old: "< l.limit/4", New: "< l.limit/4 || active",
		},
	})
}
