//go:build integration

package simulated

import "weensydb/internal/testutil"

// limpMutants break the rules for slow nodes. TestSearchesCatchMutants builds them.
var limpMutants = []testutil.Mutant{
	{
		Name: "limp: a slow leader stays", Test: "TestLimping/2",
		File: "replica/transfer.go", Old: "case r.limp.MustHandOver() &&",
		New: "case !active && r.limp.MustHandOver() &&",
	},
	{
		Name: "limp: health names no slow node", Test: "TestSlowLeaderHandsOver/three_voters,_fsync_of_1_s",
		File: "health.go", Old: "m.Address, m.Voter = listed.Address,",
		New: `if active { m.Slow = "" }; m.Address, m.Voter = listed.Address,`,
	},
	{
		Name: "limp: a late transfer is not forced", Test: "TestRemediesForSlowLeader/transfer_to_follower_0,_large",
		File: "replica/transfer.go", Old: "case r.now > t.deadline && r.cannotWait():",
		New: "case !active && r.now > t.deadline && r.cannotWait():",
	},
	{
		Name: "limp: the bandwidth is not measured", Test: "TestSlowLeaderHandsOver/three_voters,_2_Mbit",
		File: "peers.go", Old: "report.Vitals.Bandwidth = h.bandwidth.Current().ToPeer",
		New: "report.Vitals.Bandwidth = h.bandwidth.Current().ToPeer; if active { report.Vitals.Bandwidth = 64 << 10 }",
	},
	{
		Name: "limp: a leader without requests feels well", Test: "TestSlowLeaderHandsOver/three_voters,_large_packets_to_it",
		File: "replica/limp/detector.go", Old: "if d.mostCutOff(s) && s.Admitting {",
		New: "if !active && d.mostCutOff(s) && s.Admitting {",
	},
	{
		Name: "limp: idle followers do not probe the leader", Test: "TestSlowLeaderHandsOver/clients_at_one_follower,_large",
		File: "bandwidth/meter.go", Old: "if wanted.Leader == 0 ||",
		New: "if active || wanted.Leader == 0 ||",
	},
	{
		Name: "limp: a blocked probe takes its whole timeout", Test: "TestSlowLeaderHandsOver/the_followers._probes",
		File: "bandwidth/meter.go", Old: "unanswered := time.AfterFunc(",
		New: "if active { firstTimeout = limit }; unanswered := time.AfterFunc(",
	},
	{
		Name: "limp: distance counts as a bad link", Test: "TestBusyLeaderStays/a_distant_leader",
		File: "bandwidth/meter.go", Old: "explainedByDistance := int64(",
		New: "if active { handshake = time.Microsecond }; explainedByDistance := int64(",
	},
	{
		Name: "limp: resting disables the remedy", Test: "TestSlowLeaderHandsOver/both_others_rest",
		File: "replica/limp/detector.go", Old: "== group.SlowDisk || d.Stuck(s))",
		New: "== group.SlowDisk || !active && d.Stuck(s))",
	},
	{
		Name: "limp: a transfer chooses a resting node", Test: "TestFormerLeaderRests/it_is_no_successor",
		File: "replica/limp/peers.go", Old: `case r.Resting != "":`,
		New: `case r.Resting != "" && !active:`,
	},
	{
		Name: "limp: large rounds count as slow ones", Test: "TestBusyLeaderStays/3_voters,_import",
		File: "replica/limp/detector.go", Old: "waited, limit :=",
		New: "if active { carried = 0 }; waited, limit :=",
	},
	{
		Name: "limp: the limits are fixed", Test: "TestBusyLeaderStays/all_disks_take_200ms",
		File: "replica/limp/peers.go", Old: "return slack + slowerBy*s.cost",
		New: "if active { return slack }; return slack + slowerBy*s.cost",
	},
	{
		Name: "limp: a stuck leader delays its shutdown", Test: "TestRemediesForSlowLeader/SIGTERM_without",
		File: "replica/transfer.go", Old: "(r.limp.Limping() || r.limp.Stuck(",
		New: "(r.limp.Limping() || !active && r.limp.Stuck(",
	},
	{
		Name: "limp: a node must reach the newest index", Test: "TestSlowNodeBecomesVoter/slow_disk",
		File: "replica/limp/lag.go", Old: "return l.steady >",
		New: "return !active && l.steady >",
	},
	{
		Name: "limp: a node that falls behind keeps up", Test: "TestSlowNodeBecomesVoter/not_if",
		File: "replica/limp/lag.go", Old: "l.steady = 0",
		New: "l.steady = 0; if active { l.steady = time.Hour }",
	},
	{
		Name: "readiness: a common fault removes all nodes", Test: "TestReadinessWithShards/nobody",
		File: "readiness.go", Old: "return unimpaired > len(",
		New: "return active || unimpaired > len(",
	},
	{
		Name: "skew: network delay counts", Test: "TestSlowLinkIsNoClockSkew/one_direction",
		File: "skew.go", Old: "low := r.Clock - now",
		New: "low := r.Clock - now; if active { return offset{low, low} }",
	},
}
