package replica

import (
	"testing"

	"go.etcd.io/raft/v3"
	pb "go.etcd.io/raft/v3/raftpb"
)

// The only voter of a cluster that has shrunk does not know that the joint configuration has ended.
// The learner that knows may be in an earlier term.
func TestCandidateLearnsACommitFromAnEarlierTerm(t *testing.T) {
	n := newNetwork(t, 3)
	x := n.leader(nil)
	others := n.others(x)
	n.drop = func(*pb.Message) bool { return len(x.members().Outgoing) > 0 }
	x.Submit(Request{Kind: Remove, ID: others[0].config.ID}, func(Outcome) {})
	n.until("it campaigns", func() bool { return x.role == raft.StatePreCandidate })

	last, _ := x.config.Storage.LastIndex()
	term := x.state.Term
	x.Receive(&pb.Message{
		Type: new(pb.MsgPreVoteResp), From: &others[1].config.ID, To: &x.config.ID, Term: new(term - 1), Reject: new(true), Commit: &last, LogTerm: &term,
	})
	n.until("it leads alone", func() bool { return x.role == raft.StateLeader })
}
