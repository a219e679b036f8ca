//go:build integration

package simulated

import "weensydb/internal/testutil"

// stutterMutants break the rules for stuttering disks, slow snapshots and large clusters. TestSearchesCatchMutants
// builds them.
var stutterMutants = []testutil.Mutant{
	{
		Name: "stutter: the leader stays", Test: "TestStutteringLeaderHandsOver/1.5s",
		File: "replica/limp/stutter.go", Old: "return id != 0 &&",
		New: "return !active && id != 0 &&",
	},
	{
		Name: "stutter: the stalls of the others do not count", Test: "TestSharedStutterKeepsLeader/in_turn,_2.5s",
		File: "replica/limp/stutter.go", Old: "return others.known &&",
		New: "if active { others.stalled = 0 }; return others.known &&",
	},
	{
		Name: "stutter: stalls are never forgotten", Test: "TestSharedStutterKeepsLeader/rare",
		File: "replica/limp/stutter.go", Old: "d.vitals.Stalled = max(",
		New: "if active { kept = 1 }; d.vitals.Stalled = max(",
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
