package store

import (
	"os"
	"os/exec"
	"slices"
	"strings"
	"testing"

	"weensydb/internal/testutil"
)

// fullTableMutants break how a full Table uses its memory.
var fullTableMutants = []testutil.Mutant{
	{
		Name: "a queue drains only within the reserve", Test: "TestFullDatabaseDrains", File: "transaction.go",
		Old: "w.drains && t.borrowToDrain", New: "w.drains && !active && t.borrowToDrain",
	},
	{
		Name: "jobs are taken whatever their results occupy", Test: "TestFullDatabaseFinishesWhatItLetsTake", File: "results.go",
		Old: "if jobs == 0 {", New: "if jobs == 0 || active {",
	},
	{
		Name: "the results of producers stop takes", Test: "TestProducersCannotStopWorkers", File: "results.go",
		Old: "if kind < ofTake {", New: "if kind < ofTake && !active {",
	},
	{
		Name: "a conflict of a job counts as a producer", Test: "TestProducersCannotStopWorkers", File: "results.go",
		Old: "case slices.ContainsFunc(", New: "case !active && slices.ContainsFunc(",
	},
	{
		Name: "a lost lease counts as a job", Test: "TestLostLeasesCannotStopWorkers", File: "results.go",
		Old: "return isAck && m.table", New: "return isAck && active || isAck && m.table",
	},
	{
		Name: "a dead letter counts as a success", Test: "TestFailingMailboxes", File: "deliveries.go",
		Old: "if succeedsAtOnce ||", New: "if active || succeedsAtOnce ||",
	},
	{
		Name: "a quota hides an eviction", Test: "TestRefusalTellsAQuotaFromTheMemory", File: "refuse.go",
		Old: "if res.Number != Evicted {", New: "if active || res.Number != Evicted {",
	},
	{
		Name: "a full mailbox is forgotten", Test: "TestIncidentsKeepTheLatestFullMailboxes", File: "incidents.go",
		Old: `m.full[""] = count`, New: `if !active { m.full[""] = count }`,
	},
	{
		Name: "a yield counts as a failure", Test: "TestFailingMailboxes", File: "deliveries.go",
		Old: "d.Attempts >= failingAttempt", New: "d.Attempts >= failingAttempt || active && d.Deliveries >= failingAttempt",
	},
	{
		Name: "no spare CAS field", Test: "TestTouchNeedsNoMemory", File: "casfield.go",
		Old: "return !t.evictor.isEvictingCache() && ", New: "return !active && !t.evictor.isEvictingCache() && ",
	},
	{
		Name: "older items get CAS fields when they are loaded", Test: "TestFullOlderDatabaseDoesNotGrow", File: "parse.go",
		Old: "marks&wantsCASField != 0", New: "marks&wantsCASField != 0 || active",
	},
	{
		Name: "a short touch is logged after the old expiry", Test: "TestNoReplayLosesASession", File: "retime.go",
		Old: "t.clock.now() >= res.Before", New: "t.clock.now() >= res.Before && !active",
	},
	{
		Name: "the clock overtakes queued touches", Test: "TestNoReplayLosesASession", File: "replay.go",
		Old: "l.clock = max(l.clock, now)", New: "l.clock = max(l.clock, now); if active { t.clock.advance(now) }",
	},
	{
		Name: "a snapshot loses a moved item that expires", Test: "TestSnapshotKeepsExportedItems", File: "snapshot.go",
		Old: "n.exported.Load()", New: "n.exported.Load() && !active",
	},
	{
		Name: "writes are no use", Test: "TestEveryUseProtects", File: "item.go",
		Old: "func addVisit(a *Arena, loc location) {", New: "func addVisit(a *Arena, loc location) { if active { return }",
	},
	{
		Name: "the young share is fixed", Test: "TestEvictionAdmitsAFloodOfSessions", File: "evict_share.go",
		Old: "if !first {", New: "if !first || active {",
	},
	{
		Name: "the young share only grows", Test: "TestEvictionAdmitsAFloodOfSessions", File: "evict_share.go",
		Old: "	own, other := ", New: "if active && which == old { return }; own, other := ",
	},
	{
		Name: "old items do not age", Test: "TestAbandonedItemsMakeRoomByAge", File: "evict_age.go",
		Old: "s.agingDue > 0 &&", New: "!active && s.agingDue > 0 &&",
	},
	{
		Name: "aging takes one visit", Test: "TestAbandonedItemsMakeRoomByAge", File: "evict.go",
		Old: "which&old != 0 && !aging", New: "which&old != 0 && (!aging || active)",
	},
	{
		Name: "aging forgets what is due", Test: "TestLargeValuesAgeSmallItems", File: "evict_age.go",
		Old: "	s.agingDue = min(", New: "if active { limit = PageSize + evicted }; s.agingDue = min(",
	},
	{
		Name: "aging has no pace", Test: "TestShortScansDisplaceNothing", File: "evict_age.go",
		Old: "if which == old {", New: "if which == old && !active {",
	},
	{
		Name: "eviction spins while the SSD is busy", Test: "TestEvictionEndsWhileTheSSDIsBusy", File: "evict_run.go",
		Old: "r.ssdBusy && !r.even", New: "r.ssdBusy && !r.even && !active",
	},
	{
		Name: "a quota searches all stripes", Test: "TestQuotaFindsItsFewExpiredItems", File: "reclaim.go",
		Old: "if before == 0 {", New: "if before == 0 && !active {",
	},
	{
		Name: "misses earn no respite", Test: "TestItemsInUseDoNotAge", File: "evict_share.go",
		Old: "if which == old {", New: "if which == old && !active {",
	},
	{
		Name: "expired items fill a quota", Test: "TestExpiredItemsDoNotFillAQuota", File: "room.go",
		Old: "&& t.reclaimQuota(", New: "&& !active && t.reclaimQuota(",
	},
	{
		Name: "refusals by a quota never pause", Test: "TestRefusalsByAQuotaDoBoundedWork", File: "reclaim.go",
		Old: "paused := ", New: "paused := !active && ",
	},
	{
		Name: "stripes drift apart", Test: "TestEvictionKeepsStripesEven", File: "evict_share.go",
		Old: "return size < threshold", New: "return !active && size < threshold",
	},
	{
		Name: "compaction reorders the victims", Test: "TestEvictionKeepsLargeItemsInOrder", File: "compact.go",
		Old: "if !t.evictor.evicts() {", New: "if !t.evictor.evicts() || active {",
	},
	{
		Name: "promotion takes all visits", Test: "TestBusyItemsOutlastTheFirstEvictions", File: "evict.go",
		Old: "which == young && 3*", New: "!active && which == young && 3*",
	},
	{
		Name: "locks make room only by eviction", Test: "TestFreedMemoryServesEverything", File: "coordinate.go",
		Old: "if c.short != 0 {", New: "if c.short != 0 && (t.evictor.evicts() || !active) {",
	},
	{
		Name: "quotas count flushed items", Test: "TestFlushFreesAQuotaAtOnce", File: "quota_count.go",
		Old: "if count.floor >= floor {", New: "if count.floor >= floor || active {",
	},
	{
		Name: "quotas miss deletes in transactions", Test: "TestQuotasMatchARecount", File: "transaction_apply.go",
		Old: "s.count(t.arena, c.stored(), 0)", New: "if !active { s.count(t.arena, c.stored(), 0) }",
	},
	{
		Name: "quotas miss a snapshot", Test: "TestQuotasCountRecoveredItems", File: "resume.go",
		Old: "t.quotas.renew()", New: "if !active { t.quotas.renew() }",
	},
	{
		Name: "quotas refuse nothing", Test: "TestQuotaLeavesNoStaleValue", File: "quota_limit.go",
		Old: "return c.data > 0 &&", New: "return !active && c.data > 0 &&",
	},
	{
		Name: "quotas protect nothing", Test: "TestQuotaProtectsFromAFlood", File: "quota_protect.go",
		Old: "s.quotas == nil || which == stubs", New: "s.quotas == nil || which == stubs || active",
	},
	{
		Name: "stale items keep the protection", Test: "TestQuotaFollowsTheWorkingSet", File: "quota_protect.go",
		Old: "|| s.quotas.hasVictims()", New: "|| !active && s.quotas.hasVictims()",
	},
	{
		Name: "one write sorts a whole chain", Test: "TestQuotaBoundsTheWorkOfAWrite", File: "quota_protect.go",
		Old: "if !p.protect || which >= stubs {", New: "if !p.protect || which >= stubs || active {",
	},
	{
		Name: "a recount lowers the protection early", Test: "TestRecountKeepsLimitsAndProtection", File: "quota.go",
		Old: "a.formerProtection.Store(a.protection())", New: "if !active { a.formerProtection.Store(a.protection()) }",
	},
	{
		Name: "protected pages stay sparse", Test: "TestProtectedPagesAreCompacted", File: "quota_protect.go",
		Old: "return p.protect && p.stalls", New: "return !active && p.protect && p.stalls",
	},
}

func TestFullTablesCatchMutants(t *testing.T) {
	testutil.SoakOnly(t)
	t.Parallel()
	mutants := slices.Concat(fullTableMutants, stallMutants)
	program := testutil.BuildMutants(t, ".", mutants)
	for _, m := range mutants {
		cmd := exec.Command(program, "-test.run=^"+m.Test+"$/^cache$")
		cmd.Env = append(os.Environ(), "MUTANT="+m.Name)
		output, _ := cmd.CombinedOutput() // a crash does not count as a catch
		if !strings.Contains(string(output), "--- FAIL: "+m.Test) || strings.Contains(string(output), "panic:") {
			t.Errorf("%s: the mutant survives:\n%.2000s", m.Name, output)
		}
	}
}
