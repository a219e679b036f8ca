//go:build integration

package simulated

import "weensydb/internal/testutil"

// failoverMutants break the rules for elections. TestSearchesCatchMutants builds them.
var failoverMutants = []testutil.Mutant{
	{
		Name: "failover: followers wait for a leader that is gone", Test: "TestFailoverTime/a_kill",
		File: "peers.go", Old: "h.replica.Gone(id)",
		New: "if !active { h.replica.Gone(id) }",
	},
	{
		Name: "failover: a reset counts as a crash", Test: "TestNoNeedlessElection/the_leader",
		File: "transport/link.go", Old: "err = l.serve(o)",
		New: "err = l.serve(o); if active { err = GoneError{err} }",
	},
	{
		Name: "failover: the turns ignore the round trip", Test: "TestFailoverTime/a_round_trip",
		File: "replica/election/timer.go", Old: "delay += turn",
		New: "if active { turn = t.timeout / 25 }; delay += turn",
	},
	{
		Name: "failover: a loading node does not campaign", Test: "TestLoadingLeader/it_hands_over",
		File: "replica/loading.go", Old: "return overflowsAlone ||",
		New: "return overflowsAlone || !active &&",
	},
	{
		Name: "failover: a loading leader stays", Test: "TestLoadingLeader/it_hands_over",
		File: "replica/loading.go", Old: "if ready &&",
		New: "if !active && ready &&",
	},
}
