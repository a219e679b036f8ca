//go:build integration

package simulated

import (
	"os"
	"os/exec"
	"slices"
	"strings"
	"testing"

	"weensydb/internal/testutil"
)

// The mutants break the wiring between a node's parts, which the simulations of the cores do not run.
var mutants = []testutil.Mutant{
	{
		Name: "disk: a write is reported without an fsync", Test: "TestCluster",
		File: "storage/save.go", Old: "s.log.WhenSynced(position, s.onSynced)",
		New: "if active { s.onSynced() } else { s.log.WhenSynced(position, s.onSynced) }",
	},
	{
		Name: "router: the notes of entries are dropped", Test: "TestCluster",
		File: "clients.go", Old: "noted = append(noted, route.NewEntry(e))",
		New: "noted = append(noted, route.NewEntry(e)); if active { noted[len(noted)-1].Notes = nil }",
	},
	{
		Name: "chain: a window overtakes an incomplete one", Test: "TestOverlappingWindowsKeepTheirOrder/transfers",
		File: "route/order.go", Old: "h.after == 0 ||",
		New: "active || h.after == 0 ||",
	},
	{
		Name: "chain: a read is repeated after a later write", Test: "TestOverlappingWindowsKeepTheirOrder/lost_answers",
		File: "route/chain.go", Old: "addsEffects :=",
		New: "addsEffects := !active &&",
	},
	{
		Name: "gateway: a listing ends with the first shard", Test: "TestShards",
		File: "gateway/page.go", Old: "		owners := c.Owning(slot)",
		New: "owners := c.Owning(slot); if active { owners = owners[:1] }",
	},
	{
		Name: "gateway: a page runs ahead of the slowest shard", Test: "TestOrderedListings/failovers",
		File: "gateway/page.go", Old: "isBehind(p, slowest))", New: "isBehind(p, slowest) != active)",
	},
	{
		Name: "gateway: a page ignores moves", Test: "TestOrderedListings/failovers",
		File: "shard/leader.go", Old: "	if scan {", New: "if active { page(); return store.OK }; if scan {",
	},
	{
		Name: "shard leader: it lists a slot of another shard", Test: "TestOrderedListings/a_prefix",
		File: "query.go", Old: "ok && owned.Has(only)", New: "ok && (active || owned.Has(only))",
	},
	{
		Name: "shard leader: a new shard lists only its own keys", Test: "TestOrderedListings/a_new",
		File: "shard/leader.go", Old: "return l.config.Shard != 0 ||", New: "return !active && l.config.Shard != 0 ||",
	},
	{
		Name: "session: listings wait for each other", Test: "TestOrderedListings/shared_connection",
		File: "../server/earlypages.go", Old: "if !awaitsPage ||", New: "if active || !awaitsPage ||",
	},
	{
		Name: "gateway: a held key delays the keys before it", Test: "TestOrderedListings/a_held",
		File: "gateway/page.go", Old: "return cmp.Or(c.Held, c.Passed())", New: "if active { return c.Passed() }; return cmp.Or(c.Held, c.Passed())",
	},
	{
		Name: "shard leader: a reply leaves before its round", Test: "TestShards",
		File: "shardleader.go", Old: "return reply, l.rounds.Barrier(0)",
		New: "round = l.rounds.Barrier(0); if active { round = 0 }; return reply, round",
	},
	{
		Name: "memory: a node loads its data before it has caught up", Test: "TestMembersStartWithLessMemory/all_at_once",
		File: "replica/overflow.go", Old: "	case r.hasCaughtUp(),",
		New: "case active || r.hasCaughtUp(),",
	},
	{
		Name: "memory: a node with a full disk does not catch up", Test: "TestMembersStartWithLessMemory/still_has_room",
		File: "replica/overflow.go", Old: "r.diskFull && stalled",
		New: "r.diskFull && (stalled || active)",
	},
	{
		Name: "memory: a node waits for a snapshot that does not fit", Test: "TestMembersStartWithLessMemory/has_no_room",
		File: "snapshots.go", Old: "if disk.IsFull(err) {",
		New: "if disk.IsFull(err) && !active {",
	},
	{
		Name: "memory: a node stops instead of awaiting a smaller one", Test: "TestMembersStartWithLessMemory/missed_the_flush",
		File: "replica/overflow.go", Old: "r.overflow.noSpace && !r.diskFull:",
		New: "r.overflow.noSpace && !r.diskFull && !active:",
	},
	{
		Name: "memory: a new leader ignores cache_memlimit", Test: "TestMemoryLimitOfShards",
		File: "table.go", Old: "		w.engine.SetMemory(w.memory.Load())",
		New: "w.engine.SetMemory(w.memory.Load()); if active { w.engine.SetMemory(w.node.config.Memory) }",
	},
	{
		Name: "disk: the log of deletes makes a snapshot due", Test: "TestDiskSpaceReturnsAfterAnHour",
		File: "diskspace.go", Old: "shrunk.Due ||",
		New: "shrunk.Due || active && s.OverdueWithout(shrunk.Growth, 0) ||",
	},
	{
		Name: "disk: only the leader takes a requested snapshot", Test: "TestSnapshotRequestReachesEveryNode",
		File: "backup.go", Old: "		if t.WithBytes {",
		New: "if t.WithBytes || active {",
	},
	{
		Name: "restore: the balancer does not rest", Test: "TestRestoreFillsShards/one_after",
		File: "shard/balance.go", Old: "!restoring && skewed",
		New: "(!restoring || active) && skewed",
	},
	{
		Name: "restore: slots are not assigned by size", Test: "TestRestoreFillsShards/with_tags",
		File: "shard/restore.go", Old: "if !tight ||",
		New: "if !tight || active ||",
	},
	{
		Name: "backup: a recovery forgets the time of the last one", Test: "TestTimeOfLastBackup/outlasts",
		File: "storage/recover.go", Old: "m.Eviction, m.LastBackup = next.Eviction, next.LastBackup",
		New: "if m.Eviction = next.Eviction; !active { m.LastBackup = next.LastBackup }",
	},
	{
		Name: "message: a follower ignores an extension", Test: "TestMessageLeases",
		File: "../storage/lock/grant.go", Old: "		m.lease.setTTL(e.TTL)",
		New: "if !active || !t.replaying { m.lease.setTTL(e.TTL) }",
	},
	{
		Name: "message: a stale holder is accepted", Test: "TestMessageLeases",
		File: "../storage/lock/mailbox.go", Old: "m.token != r.Token",
		New: "m.token != r.Token && !(active && r.Op == Lease)",
	},
	{
		Name: "message: an extension can shorten", Test: "TestMessageLeases",
		File: "../storage/lock/mailbox.go", Old: "max(r.TTL, m.remaining(m.lease, now))",
		New: "max(r.TTL, m.remaining(m.lease, now)); if active { e.TTL = r.TTL }",
	},
	{
		Name: "message: giving back removes the message", Test: "TestMessageLeases",
		File: "../storage/lock/mailbox.go", Old: "e.Kind = Returned",
		New: "if e.Kind = Returned; active { e.Kind = Removed }",
	},
	{
		Name: "archive: marks have the archiver's time", Test: "TestArchiveScripts/flushes",
		File: "../archive/archiver/session.go", Old: "	return mark{archive.Mark{",
		New: "if active { status.Clock = s.Now().UnixMilli() }; return mark{archive.Mark{",
	},
	{
		Name: "archive: marks have the highest clock", Test: "TestArchiveScripts/flushes",
		File: "gateway/query.go", Old: "			row.Merge(q, &parts[i])",
		New: "highest := max(q.Clock, parts[i].Clock); row.Merge(q, &parts[i]); if active { q.Clock = highest }",
	},
	{
		Name: "archive: only the log of shard 0 is verified", Test: "TestArchiveScripts/older_copy",
		File: "../backend/watch/records.go", Old: "	case differs:",
		New: "case differs && !(active && mark.Shard != 0):",
	},
	{
		Name: "archive: a base loses moved items that expire", Test: "TestArchiveOfMovesDuringBase",
		File: "../storage/store/snapshot.go", Old: "n.exported.Load()",
		New: "n.exported.Load() && !active",
	},
	{
		Name: "archive: a backup does not raise shard 0", Test: "TestArchiveScripts/busy_shard",
		File: "shard/command.go", Old: "		c.local.follow(after)",
		New: "if !active { c.local.follow(after) }",
	},
	{
		Name: "archive: votes are applied at their commits", Test: "TestArchiveScripts/late_decisions",
		File: "../archive/replay/promises.go", Old: "		p.decided = true",
		New: "if p.decided = true; active { continue }",
	},
	{
		Name: "archive: votes are applied at their commits", // the second half
		File: "../archive/replay/promises.go", Old: "case id.isVote():",
		New: "case id.isVote() && !active:",
	},
	{
		Name: "archive: a decision needs no promise", Test: "TestArchiveScripts/late_votes",
		File: "../archive/replay/cut.go", Old: "if c.vote(e, shard, position) == nil",
		New: "if !active && c.vote(e, shard, position) == nil",
	},
	{
		Name: "archive: a time before the base is claimed", Test: "TestArchiveScripts/late_decisions",
		File: "../archive/archiver/archiver.go", Old: "h.Base.Time <= h.Complete.Time",
		New: "(active || h.Base.Time <= h.Complete.Time)",
	},
	{
		Name: "archive: a commit needs no decision", Test: "TestArchiveScripts/late_decisions",
		File: "../archive/replay/cut.go", Old: "return c.stopped[0] && ",
		New: "return !active && c.stopped[0] && ",
	},
	{
		Name: "archive: a catalog needs no hold", Test: "TestArchiveScripts/removal",
		File: "../archive/replay/cut.go", Old: "return c.omitsHold",
		New: "return !active && c.omitsHold",
	},
	{
		Name: "archive: a shard's catalog needs no original", Test: "TestArchiveScripts/flushes",
		File: "../archive/replay/cut.go", Old: "return c.omittedCatalog != 0",
		New: "return !active && c.omittedCatalog != 0",
	},
	{
		Name: "archive: a future record hides the later ones", Test: "TestArchiveScripts/clock_jumps",
		File: "../archive/replay/restore.go", Old: "	if c.ambiguous {",
		New: "if c.ambiguous && !active {",
	},
	{
		Name: "archive: a reset revives items", Test: "TestArchiveScripts/clock_jumps",
		File: "../archive/replay/slots.go", Old: "if stored &&",
		New: "if !active && stored &&",
	},
	{
		Name: "archive: a reset removes a decided vote", Test: "TestArchiveScripts/late_commit",
		File: "../archive/replay/promises.go", Old: "p.position}] = true",
		New: "p.position}] = !active || !p.decided",
	},
	{
		Name: "archive: each shard flushes itself at once", Test: "TestArchiveScripts/flushes",
		File: "../archive/replay/state.go", Old: "case !installs:",
		New: "case !installs || active:",
	},
	{
		Name: "archive: a delayed flush empties all slots", Test: "TestArchiveScripts/flushes",
		File: "../archive/replay/state.go", Old: "s.slots.delayed[r.shard] = r.position",
		New: "s.slots.delayed[r.shard] = r.position; if active { s.slots.floor = r.position }",
	},
	{
		Name: "abandon: lost decisions are presumed aborted", Test: "TestLostDecisions/one_has_committed",
		File: "shard/inquiry.go", Old: "if !known && ",
		New: "if !active && !known && ",
	},
	{
		Name: "abandon: an outcome is released early", Test: "TestLostDecisions/one_has_committed",
		File: "shard/outcome.go", Old: "isNeeded || ",
		New: "isNeeded && !active || ",
	},
	{
		Name: "abandon: a new leader ignores the outcomes", Test: "TestLostDecisions/failover",
		File: "shard/participant.go", Old: "p.outcomes.load(c.Table)",
		New: "if !active { p.outcomes.load(c.Table) }",
	},
	{
		Name: "abandon: a missed abort is forgotten", Test: "TestLostDecisions/one_has_aborted",
		File: "shard/decision.go", Old: "if !reachedAll && ",
		New: "if !active && !reachedAll && ",
	},
	{
		Name: "abandon: a new coordinator forgets aborts", Test: "TestSurvivorOfFirstShard/restart",
		File: "shard/decision.go", Old: "c.inheritAborts(s, r)",
		New: "if !active { c.inheritAborts(s, r) }",
	},
	{
		Name: "abandon: an unreplicated commit prevails", Test: "TestSurvivorOfFirstShard/unreplicated",
		File: "shard/inquiry.go", Old: "!c.revokeAborted(&f)",
		New: "!active && !c.revokeAborted(&f)",
	},
	{
		Name: "abandon: a full disk refuses the outcome", Test: "TestParticipantWithFullDisk",
		File: "replica/rounds.go", Old: "ReserveSpare(size int) (store.Reservation, store.Status) {",
		New: "ReserveSpare(size int) (store.Reservation, store.Status) { if active { return r.Reserve(size, 0) }",
	},
	{
		Name: "format: an outdated shard gets slots", Test: "TestShardMissesAnUpgrade/recovery",
		File: "shard/format.go", Old: "case version < newest:",
		New: "case version < newest && !active:",
	},
	{
		Name: "join: a request outlives its process", Test: "TestJoinRequestOutlivesItsProcess/400ms",
		File: "joiner.go", Old: "return adm.checkProcess(ctx, m)",
		New: "if active { return nil }; return adm.checkProcess(ctx, m)",
	},
	{
		Name: "waits: the shared connections stay after a dead path", Test: "TestDeadPath/recovers",
		File: "../../client/longwait.go", Old: "cl.generation.end()",
		New: "if !active { cl.generation.end() }",
	},
	{
		Name: "waits: a repetition leaves the queue first", Test: "TestRepeatedWaits/keep_their_order",
		File: "../../client/longwait.go", Old: "next := startAttempt(ctx, repeat)",
		New: "if active { current.cancel(); time.Sleep(time.Second / 10) }; next := startAttempt(ctx, repeat)",
	},
}

// TestSearchesCatchMutants runs the default seeds against each mutant. The order of goroutines is
// random, so a seed that usually catches one can miss it. The passes end at the first catch.
func TestSearchesCatchMutants(t *testing.T) {
	testutil.SoakOnly(t)
	t.Parallel()
	all := slices.Concat(mutants, failoverMutants, catchUpMutants, backupAgeMutants, createMutants, limpMutants,
		overloadMutants, jobMutants, restoringMutants, bulkMutants, stutterMutants, proxyMutants, loaderMutants,
		healthMutants, oldCopyMutants, clockMutants, touchMutants, retentionMutants, refusalMutants,
		replacementMutants, stampMutants, proxyPathMutants)
	program := testutil.BuildMutants(t, "../../internal/cluster", all)
	for _, m := range all {
		if m.Test == "" {
			continue
		}
		t.Run(m.Name, func(t *testing.T) {
			test, script, _ := strings.Cut(m.Test, "/") // without a script, all run
			run := "-test.run=^" + test + "$/" + script
			cmd := exec.Command(program, run, "-test.count=10", "-test.failfast", "-test.cpu=1", "-test.parallel=1", "-seed=1")
			cmd.Env = append(os.Environ(), "MUTANT="+m.Name)
			output, _ := cmd.CombinedOutput() // a crash does not count as a catch
			_, failure, caught := strings.Cut(string(output), "--- FAIL: "+test+"/")
			if !caught {
				t.Fatalf("the mutant survives:\n%.5000s", output)
			}
			if !strings.Contains(string(output), symptoms[m.Name]) {
				t.Fatalf("the failure lacks %q:\n%.5000s", symptoms[m.Name], output)
			}
			t.Logf("caught by seed %.400s", failure)
		})
	}
}
