package replica

import (
	"testing"

	pb "go.etcd.io/raft/v3/raftpb"

	"weensydb/internal/storage/store"
	"weensydb/internal/testutil"
)

// The successor commits the write that its predecessor is undoing. Raft goes on beside that job.
func TestEntryCommitsDuringItsUndo(t *testing.T) {
	n := newNetwork(t, 3)
	old := n.leader(nil)
	n.drop = func(m *pb.Message) bool { return m.GetTo() == old.config.ID }
	old.execute(store.Set, "k")
	n.until("it begins to undo", func() bool { return old.job != nil && old.job.Kind == Undo })
	old.job = nil
	n.check(old.table.Undo())

	successor := n.leader(old)
	n.heal()
	n.until("it learns of the commit", func() bool { return old.Status().Commit == successor.Status().Commit })
	old.Finished(Result{})
	n.pass(timeout)
	n.check(n.ask(successor, Request{Kind: Transfer, ID: old.config.ID}).Err)
	n.leader(successor).do(store.Get, "k", store.OK)
}

func TestFailoverCatchesMutants(t *testing.T) {
	testutil.SoakOnly(t)
	testutil.CatchMutants(t, ".", []testutil.Mutant{{
		Name: "the cursor moves during an undo", Test: "TestEntryCommitsDuringItsUndo", File: "lead.go",
		Old: "if r.job.Kind == Undo {", New: "if r.job.Kind == Undo && !active {",
	}, {
		Name: "a pause counts against the leader", Test: "TestSharedPauseCausesNoElection", File: "election/timer.go",
		Old: "if late >", New: "if !active && late >",
	}, {
		Name: "an ignored candidate waits", Test: "TestIgnoredCandidateCampaignsAgainSoon", File: "replica.go",
		Old: "r.election.RefusePreVote(r.electionState())",
		New: "if !active { r.election.RefusePreVote(r.electionState()) }",
	}, {
		Name: "nodes report no backlog", Test: "TestTransferWaitsForBacklog", File: "limp/lag.go",
		Old: "if s.Loading || s.Applied >=", New: "if active || s.Loading || s.Applied >=",
	}})
}
