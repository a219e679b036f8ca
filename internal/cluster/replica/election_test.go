package replica

import (
	"testing"

	"go.etcd.io/raft/v3"
	pb "go.etcd.io/raft/v3/raftpb"

	"weensydb/internal/storage/store"
)

// The only voter of a cluster that has shrunk does not know that the joint configuration has ended.
// The learner that knows may be in an earlier term.
func TestCandidateLearnsACommitFromAnEarlierTerm(t *testing.T) {
	n := newNetwork(t, 3)
	x := n.leader(nil)
	others := n.others(x)
	n.drop = func(*pb.Message) bool { return len(x.members().Outgoing) > 0 }
	x.Submit(Request{Kind: Remove, ID: others[0].config.ID, Force: true}, func(Outcome) {})
	n.until("it campaigns", func() bool { return x.role == raft.StatePreCandidate })

	last, _ := x.config.Storage.LastIndex()
	term := x.state.Term
	x.Receive(&pb.Message{
		Type: new(pb.MsgPreVoteResp), From: &others[1].config.ID, To: &x.config.ID, Term: new(term - 1), Reject: new(true), Commit: &last, LogTerm: &term,
	})
	n.until("it leads alone", func() bool { return x.role == raft.StateLeader })
}

func TestFollowerThatIsWrongAboutTheLeaderDisturbsNobody(t *testing.T) {
	n := newNetwork(t, 3)
	leader := n.leader(nil)
	follower, term := n.others(leader)[0], leader.Status().Term
	for range 10 {
		follower.Gone(leader.config.ID)
		n.pass(timeout / 4)
	}
	if s := follower.Status(); s.Term != term || s.Leader != leader.config.ID {
		t.Errorf("it follows node %d in term %d", s.Leader, s.Term)
	}
}

func TestSharedPauseCausesNoElection(t *testing.T) {
	n := newNetwork(t, 3)
	leader := n.leader(nil)
	term := leader.Status().Term
	n.isolate(leader) // it resumes last
	n.now += 5 * timeout
	n.pass(timeout / 4)
	n.heal()
	if got := n.leader(nil).Status().Term; got != term {
		t.Errorf("the term went from %d to %d", term, got)
	}
}

func TestIgnoredCandidateCampaignsAgainSoon(t *testing.T) {
	n := newNetwork(t, 3)
	old := n.leader(nil)
	longer, shorter := n.others(old)[0], n.others(old)[1]
	n.pace = timeout / 1000
	n.isolate(shorter)
	old.do(store.Set, "k", store.OK)
	n.isolate(old)
	longer.Gone(old.config.ID)
	n.pass(timeout / 50)
	shorter.Gone(old.config.ID)
	n.pass(timeout / 10)
	if !longer.Status().Serving {
		t.Error("the node with the longer log does not serve yet")
	}
}

// A retired leader would serve nothing, but its heartbeats would prevent an election.
func TestRetiredNodeDoesNotLead(t *testing.T) {
	for _, role := range []raft.StateType{raft.StatePreCandidate, raft.StateCandidate} {
		t.Run(role.String(), func(t *testing.T) {
			n := newNetwork(t, 5)
			old := n.leader(nil)
			first := n.others(old)[0]
			n.isolate(old)
			for _, x := range n.others(old) {
				x.Gone(old.config.ID)
			}
			n.until("it campaigns", func() bool { return first.role == role })
			first.Retire()
			n.leader(old)
		})
	}
	t.Run("no successor", func(t *testing.T) {
		n := newNetwork(t, 3)
		old := n.leader(nil)
		for _, x := range n.others(old) {
			x.full = true
		}
		n.step()
		old.Retire()
		n.until("its transfer has failed", func() bool { return old.Status().Retired })
		for _, x := range n.others(old) {
			x.full = false
		}
		n.leader(old)
	})
}
