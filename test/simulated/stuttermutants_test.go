//go:build integration

package simulated

import "weensydb/internal/testutil"

// stutterMutants break the rules for stuttering nodes, slow snapshots and large clusters. TestSearchesCatchMutants
// builds them.
var stutterMutants = []testutil.Mutant{
	{
		Name: "stutter: the leader stays", Test: "TestStutteringLeaderHandsOver/^disk_1.5s",
		File: "replica/limp/stutter.go", Old: "return id != 0 &&",
		New: "return !active && id != 0 &&",
	},
	{
		Name: "stutter: the stalls of the others do not count", Test: "TestSharedStutterKeepsLeader/in_turn,_disk_2.5s",
		File: "replica/limp/stutter.go", Old: "return others.known &&",
		New: "if active { others.stalled = 0 }; return others.known &&",
	},
	{
		Name: "stutter: stalls are never forgotten", Test: "TestSharedStutterKeepsLeader/rare",
		File: "replica/limp/stutter.go", Old: "d.vitals.Stalled = 1",
		New: "if active { kept = 1 }; d.vitals.Stalled = 1",
	},
	{
		Name: "stutter: a pause is no stall", Test: "TestStutteringLeaderHandsOver/^process_800ms_in_2",
		File: "replica/limp/stutter.go", Old: "case late >",
		New: "case !active && late >",
	},
	{
		Name: "stutter: silence is no stall", Test: "TestStutteringLeaderHandsOver/^link_800ms",
		File: "replica/limp/stutter.go", Old: "case s.Silence-late >",
		New: "case !active && s.Silence-late >",
	},
	{
		Name: "stutter: a follower needs no echo", Test: "TestStutteringFollowerIsNamed/uplink",
		File: "replica/limp.go", Old: "if !missing {",
		New: "if active || !missing {",
	},
	{
		Name: "stutter: the successor may stutter too", Test: "TestStutteringLeaderHandsOver/not_to",
		File: "replica/transfer.go", Old: "&& r.limp.StallRank(a) !=",
		New: "&& !active && r.limp.StallRank(a) !=",
	},
	{
		Name: "stutter: the load keeps the leadership moving", Test: "TestStutterOfEveryLeaderEndsHandovers",
		File: "replica/limp/stutter.go", Old: "d.loadStutters = mayBeLoad &&",
		New: "d.loadStutters = !active && mayBeLoad &&",
	},
	{
		Name: "stutter: a pause counts against the link", Test: "TestSharedStutterKeepsLeader/pauses_that",
		File: "replica/limp/detector.go", Old: "if late > d.unit/2 {",
		New: "if !active && late > d.unit/2 {",
	},
	{
		Name: "progress: other nodes do not count", Test: "TestSnapshotTimesOutOnlyWithoutProgress/another_shard,_backup",
		File: "snapshotprogress.go", Old: "sum += n.Captured",
		New: "if !active || n.Address == b.node.identity.Address { sum += n.Captured }",
	},
	{
		Name: "progress: a hung disk advances", Test: "TestSnapshotTimesOutOnlyWithoutProgress/another_shard,_snapshot",
		File: "snapshotprogress.go", Old: "return sum",
		New: "if active { return uint64(b.Clock()) }; return sum",
	},
	{
		Name: "progress: a backup waits one minute for a move", Test: "TestBackupWaitsForLongMove",
		File: "gateway/backup.go", Old: "moved > before {",
		New: "!active && moved > before {",
	},
	{
		Name: "founding: every node asks all others", Test: "TestManyShards",
		File: "seedsample.go", Old: "|| c.wantedShard() == 0 {",
		New: "|| c.wantedShard() == 0 || active {",
	},
}
