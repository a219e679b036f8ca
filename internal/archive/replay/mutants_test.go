package replay

import (
	"testing"

	"weensydb/internal/testutil"
)

var mutants = []testutil.Mutant{
	// Listings.
	{
		Name: "a listing selects each change by its own time", Test: "TestListingKeepsTheOrderOfAKey", File: "changes.go",
		Old: `!before.stopped[through.next.shard] {`, New: `!before.stopped[through.next.shard] || active && r.Now < l.Since {`,
	},
	{
		Name: "a listing has a put that a flush has removed", Test: "TestListingOfFlushes", File: "changes.go",
		Old: `case e.Kind == store.Put &&`, New: `case !active && e.Kind == store.Put &&`,
	},
	{
		Name: "a listing needs no base", Test: "TestListingFindsAPromiseInTheBase", File: "changes.go",
		Old: `return b.Time < l.Since`, New: `return !active && b.Time < l.Since`,
	},
	{
		Name: "a listing ignores gaps", Test: "TestListingReportsWhatItLacks", File: "changes.go",
		Old: `if i > 0 {`, New: `if i > 0 && !active {`,
	},

	// Messages.
	{
		Name: "a record has one message", Test: "TestRestoreEqualsTable", File: "messages.go",
		Old: "		e = newMessage(e, e)", New: "		if active { number = r.position }; e = newMessage(e, e)",
	},
	{
		Name: "a delay never ends", Test: "TestRestoreEqualsTable", File: "state.go",
		Old: "if entry != nil {", New: "if entry != nil && !(active && r.Effects[0].Kind == returned) {",
	},
	{
		Name: "a backup with a delay keeps its version", Test: "TestRestoreEqualsTable", File: "output.go",
		Old: "err != nil || !found", New: "err != nil || !found || active",
	},

	// The choice of a base, and the limits of an archive.
	{
		Name: "a base may be after the time", Test: "TestNewestBaseIsUsed", File: "plan.go",
		Old: "return b.Time <= target", New: "return active || b.Time <= target",
	},
	{
		Name: "a time may be after the last mark", Test: "TestTargetOutsideOrInGap", File: "plan.go",
		Old: "if !p.complete ||", New: "if !p.complete && !active ||",
	},
	{
		Name: "a position may be in a gap", Test: "TestTargetOutsideOrInGap", File: "plan.go",
		Old: "if target > p.Last.Through {", New: "if target > p.Last.Through && !active {",
	},
	{
		Name: "the last run wins", Test: "TestPositionInTwoRuns", File: "plan.go",
		Old: "case len(runs) > 1:", New: "case len(runs) > 1 && !active:",
	},
	{
		Name: "the latest state ends before damage", Test: "TestDamagedSegment", File: "plan.go",
		Old: "o.lostEnd != nil", New: "o.lostEnd != nil && !active",
	},
	{
		Name: "indexes are trusted", Test: "TestSegmentOfAFork", File: "outline.go",
		Old: "if s.Sum != ", New: "if !active && s.Sum != ",
	},
	{
		Name: "a base may end after the target", Test: "TestExpiry", File: "restore.go",
		Old: "return ended > target", New: "return !active && ended > target",
	},
	{
		Name: "nothing is spilled", Test: "TestSpoolEqualsMap", File: "spool.go",
		Old: "if len(p.buffer)+size > capacity {", New: "if !active && len(p.buffer)+size > capacity {",
	},
	{
		Name: "the latest state ends at the last mark", Test: "TestLatestHasAllRecords", File: "plan.go",
		Old: "return &plan{o, p, p.Bases,",
		New: "if active { return &plan{o, p, p.Bases, p.Last.Complete.Position}, nil }; return &plan{o, p, p.Bases,",
	},
	{
		Name: "touches are checked during the output", Test: "TestOlderBaseHasTheTouchedItem", File: "state.go",
		Old: "if !s.touched {", New: "if !s.touched || active {",
	},
	{
		Name: "only damage leads to an older base", Test: "TestUnreadableBase", File: "restore.go",
		Old: "storeErr != nil {", New: "storeErr != nil || active {",
	},

	// The reuse of memory and of encodings.
	{
		Name: "a value may grow into the next", Test: "TestMergerEqualsMap", File: "merger.go",
		Old: "return slices.Clip(", New: "if active { return m.arena[start:] }; return slices.Clip(",
	},
	{
		Name: "a new value keeps the suffix", Test: "TestMergerEqualsMap", File: "merger.go",
		Old: "e.suffix = e.suffix[:0]", New: "if !active { e.suffix = e.suffix[:0] }",
	},
	{
		Name: "a touched item keeps its encoding", Test: "TestChangedRecordIsEncodedAgain", File: "record.go",
		Old: "r.encoded = nil", New: "if !active { r.encoded = nil }",
	},
	{
		Name: "a transaction is copied for each item", Test: "TestRestoreEqualsTable", File: "record.go",
		Old: "len(r.Effects) > 1 {", New: "len(r.Effects) > 1 && !active {",
	},

	// Warnings.
	{
		Name: "a stalled archive is current", Test: "TestStalledArchiveWarns", File: "restore.go",
		Old: "if !isNewest ||", New: "if active || !isNewest ||",
	},
	{
		Name: "all shards end at the newest record", Test: "TestUnevenEndOfShardsWarns", File: "restore.go",
		Old: "&& hasShards &&", New: "&& hasShards && !active &&",
	},
	{
		Name: "a successor may overlap", Test: "TestChoiceOfDatabaseWarns", File: "plan.go",
		Old: "first.Began >= last.Complete.Time", New: "(active || first.Began >= last.Complete.Time)",
	},
	{
		Name: "a successor may have any position", Test: "TestChoiceOfDatabaseWarns", File: "plan.go",
		Old: "first.After >= earlier.highest()+minRestoreJump", New: "(active || first.After >= earlier.highest()+minRestoreJump)",
	},
	{
		Name: "a clock that was ahead is trusted", Test: "TestTimeInsideAJumpWarns", File: "jumps.go",
		Old: "if wasAhead {", New: "if wasAhead && !active {",
	},
	{
		Name: "a clock that was behind is trusted", Test: "TestTimeInsideAJumpWarns", File: "jumps.go",
		Old: "if wasBehind {", New: "if wasBehind && !active {",
	},

	// Transactions.
	{
		Name: "votes are applied at their commits", Test: "TestTransactionIsAppliedAtItsDecision", File: "promises.go",
		Old: "p.decided = true", New: "p.decided = true; if active { continue }",
	},
	{
		Name: "(second half)", File: "promises.go",
		Old: "case id.isVote():", New: `case id.isVote() && mutant != "votes are applied at their commits":`,
	},

	// Times.
	{
		Name: "a shard continues after a later record", Test: "TestEachShardStopsByItsOwnTimes", File: "cut.go",
		Old: "omitted := c.stopped[r.shard] ||", New: "omitted := c.stopped[r.shard] && !active ||",
	},
	{
		Name: "a decision needs no promise", Test: "TestDecisionNeedsItsPromises", File: "cut.go",
		Old: "if c.vote(e, shard, position) == nil", New: "if !active && c.vote(e, shard, position) == nil",
	},
	{
		Name: "a commit needs no decision", Test: "TestCommitNeedsItsDecision", File: "cut.go",
		Old: "return c.stopped[0] && ", New: "return !active && c.stopped[0] && ",
	},
	{
		Name: "a catalog needs no hold", Test: "TestCatalogNeedsItsHolds", File: "cut.go",
		Old: "return c.omitsHold", New: "return !active && c.omitsHold",
	},
	{
		Name: "every catalog needs the holds", Test: "TestAbandonedBackupNeedsNoHold", File: "slots.go",
		Old: "return last == nil", New: "return active || last == nil",
	},
	{
		Name: "a flush needs no hold", Test: "TestFlushNeedsItsHolds", File: "slots.go",
		Old: "next.Flushes != last.Flushes", New: "!active && next.Flushes != last.Flushes",
	},
	{
		Name: "a delayed flush needs no hold", Test: "TestDelayedFlushNeedsItsHolds", File: "slots.go",
		Old: "next.FlushDue != last.FlushDue", New: "!active && next.FlushDue != last.FlushDue",
	},
	{
		Name: "a shard's catalog needs no original", Test: "TestCatalogNeedsThatOfShard0", File: "cut.go",
		Old: "return c.omittedCatalog != 0", New: "return !active && c.omittedCatalog != 0",
	},
	{
		Name: "a future record hides the later ones", Test: "TestFutureRecordIsAmbiguous", File: "cut.go",
		Old: "overdue := r.Now <", New: "overdue := !active && r.Now <",
	},
	{
		Name: "a clock may stay in the future", Test: "TestLargeSkewIsAmbiguous", File: "cut.go",
		Old: "|| r.position <= c.settled", New: "|| !active && r.position <= c.settled",
	},
	{
		Name: "every inversion is ambiguous", Test: "TestInvertedTimesAreNotAmbiguous", File: "cut.go",
		Old: "|| repeats || overdue", New: "|| repeats || overdue || active && !later",
	},
	{
		Name: "a base hides that a time is repeated", Test: "TestTimeOccursTwice", File: "plan.go",
		Old: "ambiguous := o.repeated", New: "ambiguous := o.repeated && !active",
	},
	{
		Name: "a future mark is complete", Test: "TestFutureMarkIsNotComplete", File: "outline.go",
		Old: "|| mark.Time > plausible", New: "|| !active && mark.Time > plausible",
	},
	{
		Name: "a reset revives items", Test: "TestWrongClockExpiresOnlyItsShard", File: "slots.go",
		Old: "if stored &&", New: "if !active && stored &&",
	},
	{
		Name: "a reset removes a decided vote", Test: "TestResetSparesOpenPromises", File: "promises.go",
		Old: "p.position}] = true", New: "p.position}] = !active || !p.decided",
	},
	{
		Name: "the highest clock expires all items", Test: "TestWrongClockExpiresOnlyItsShard", File: "output.go",
		Old: "	if expired(*expiry, ownersTime)", New: "if active { ownersTime = o.result.Time }; if expired(*expiry, ownersTime)",
	},

	// Flushes.
	{
		Name: "each shard flushes itself at once", Test: "TestImmediateFlushEmptiesAllShards", File: "state.go",
		Old: "case !installs:", New: "case !installs || active:",
	},
	{
		Name: "each shard flushes all slots", Test: "TestImmediateFlushEmptiesAllShards", File: "state.go",
		Old: "case r.shard == 0:", New: "case r.shard == 0 || active:",
	},
	{
		Name: "a delayed flush empties all slots", Test: "TestDelayedFlushEmptiesItsShard", File: "state.go",
		Old: "s.slots.delayed[r.shard] = r.position", New: "s.slots.delayed[r.shard] = r.position; if active { s.slots.floor = r.position }",
	},
	{
		Name: "a delayed flush ignores a move", Test: "TestDelayedFlushDuringMove", File: "slots.go",
		Old: "s.floors[i] = max(", New: "if active && s.catalog != nil { owner = s.catalog.Owners[i] }; s.floors[i] = max(",
	},
	{
		Name: "a flush spares what is prepared", Test: "TestDelayedFlushEmptiesItsShard", File: "state.go",
		Old: "err = s.change(r, e)", New: "if active { r.position = at }; err = s.change(r, e)",
	},

	// Numbers.
	{
		Name: "other databases are ignored", Test: "TestSecondRestoreRaisesNumbers", File: "restore.go",
		Old: "for _, d := range all {", New: "if active { all = databases }; for _, d := range all {",
	},
	{
		Name: "only positions are claimed", Test: "TestSecondRestoreRaisesNumbers", File: "output.go",
		Old: "ids := max(o.ids, positions)", New: "ids := max(o.ids, positions); if active { ids = o.ids }",
	},
	{
		Name: "the age of the numbers is that of the target", Test: "TestRestoresOfOneArchiveRise", File: "output.go",
		Old: "backup.Claimed = o.claimed.since(now)", New: "if !active { backup.Claimed = o.claimed.since(now) }",
	},
	{
		Name: "a growing archive has no age", Test: "TestRestoresOfOneArchiveRise", File: "claim.go",
		Old: "return min(c.time, now) / day", New: "if active { return c.time }; return min(c.time, now) / day",
	},

	// Verification.
	{
		Name: "only the counts are compared", Test: "TestVerifyCompares", File: "verify.go",
		Old: "|| stored.sum != replayed.sum", New: "|| !active && stored.sum != replayed.sum",
	},
	{
		Name: "swept items are differences", Test: "TestVerifyCompares", File: "verify.go",
		Old: "until := max(to.Ended, to.Time+duration, slices.Max(s.clocks[:]))",
		New: "until := max(to.Ended, to.Time+duration, slices.Max(s.clocks[:])); if active { until = to.Time }",
	},
	{
		Name: "no base is needed", Test: "TestVerifySaysWhatItCannotCompare", File: "verify.go",
		Old: "if v.Bases == 0", New: "if !active && v.Bases == 0",
	},
	{
		Name: "the end of a run counts as compared", Test: "TestVerifySaysWhatItCannotCompare", File: "verify.go",
		Old: "|| end.Through > end.After", New: "|| !active && end.Through > end.After",
	},
	{
		Name: "only replayed segments are read", Test: "TestVerifyReadsSegmentsWithoutABase", File: "verify.go",
		Old: "if first > last {", New: "if active || first > last {",
	},

	// One shard.
	{
		Name: "the owners of a base are not sought", Test: "TestOneShard", File: "restore.go",
		Old: "return c.options.Shard != nil", New: "return !active && c.options.Shard != nil",
	},
	{
		Name: "the owners are those of the base", Test: "TestOneShard", File: "slots.go",
		Old: "	s.catalog = next\n", New: "if !active { s.catalog = next }\n",
	},

	// The directory of a member.
	{
		Name: "replaced entries count", Test: "TestDirectoryOfMember", File: "directory.go",
		Old: "case !d.member.Holds(c):", New: "case !active && !d.member.Holds(c):",
	},
	{
		Name: "uncommitted entries count", Test: "TestDirectoryOfMember", File: "directory.go",
		Old: "case c.Index > ", New: "case !active && c.Index > ",
	},
}

func TestMutantsAreCaught(t *testing.T) {
	testutil.SoakOnly(t)
	t.Parallel()
	testutil.CatchMutants(t, ".", mutants)
}
