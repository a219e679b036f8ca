package replica

import (
	"testing"

	pb "go.etcd.io/raft/v3/raftpb"

	"weensydb/internal/cluster/group"
)

// A learner and a voter that is down share an address. Only a learner that joined there replaces it.
func TestMoveReplacesNobody(t *testing.T) {
	const learner = 4
	for _, mover := range []string{"nobody", "the learner", "the voter"} {
		n := newNetwork(t, 3)
		leader := n.leader(nil)
		voter := n.others(leader)[0]
		old, _ := leader.members().Find(voter.config.ID)
		join := func(address string) {
			n.check(n.ask(leader, Request{Kind: Join, Member: group.Member{Address: address, Token: 1, MaxVersion: group.MinVersion}}).Err)
		}
		switch mover {
		case "nobody":
			n.isolate(voter)
			n.pass(timeout)
			join(old.Address)
		case "the learner":
			join("x")
			leader.Report(learner, Peer{Address: old.Address, Moves: 1})
		case "the voter":
			join("x")
			n.until("the move is recorded", func() bool {
				leader.Report(old.ID, Peer{Address: "x", Moves: 1})
				leader.tickMembers()
				m, _ := leader.members().Find(old.ID)
				return m.Address == "x"
			})
		}
		n.isolate(voter)
		for end := n.now + 3*timeout; n.now < end; n.step() {
			last, _ := leader.LastIndex()
			leader.Receive(&pb.Message{Type: pb.MsgAppResp.Enum(), From: new(uint64(learner)), To: &leader.config.ID, Term: new(leader.state.Term), Index: &last})
		}
		m := leader.Membership()
		a, _ := m.Find(old.ID)
		b, _ := m.Find(learner)
		if replaced := m.Removed(old.ID); replaced != (mover == "nobody") || !replaced && a.Address != b.Address {
			t.Errorf("after %s has moved: %+v", mover, m)
		}
	}
}
