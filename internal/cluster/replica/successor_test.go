package replica

import (
	"testing"

	"go.etcd.io/raft/v3"
	pb "go.etcd.io/raft/v3/raftpb"

	"weensydb/internal/storage/store"
)

// withBacklog returns a leader and its followers, of which the first has received the log, but not applied it.
func withBacklog(t *testing.T) (n *network, leader, behind, current *node) {
	n = newNetwork(t, 3)
	for _, x := range n.nodes {
		x.reportsVitals = true
	}
	leader = n.leader(nil)
	behind, current = n.others(leader)[0], n.others(leader)[1]
	behind.slowApply = true
	leader.do(store.Set, "k", store.OK)
	n.pass(2 * timeout)
	return n, leader, behind, current
}

func TestSuccessorHasAppliedItsLog(t *testing.T) {
	for name, handOver := range map[string]func(n *network, leader *node){
		"transfer":   func(n *network, leader *node) { n.check(n.ask(leader, Request{Kind: Transfer}).Err) },
		"clean stop": func(_ *network, leader *node) { leader.Retire() },
		"slow leader": func(_ *network, leader *node) {
			leader.stalled = true
			leader.execute(store.Set, "k")
		},
	} {
		for _, silent := range []string{"neither", "behind", "current"} { // about its backlog, as version 0.6.0 is
			t.Run(name+", "+silent+" is old", func(t *testing.T) {
				n, leader, behind, current := withBacklog(t)
				behind.omitsBacklog, current.omitsBacklog = silent == "behind", silent == "current"
				n.step()
				handOver(n, leader)
				n.until("the current node serves", func() bool { return current.Status().Serving })
			})
		}
	}
}

func TestWinnerWithBacklogHandsOver(t *testing.T) {
	for state, prepare := range map[string]func(other *node){
		"current": func(*node) {},
		"behind":  func(other *node) { other.slowApply = true },
		"old":     func(other *node) { other.omitsBacklog = true },
		"resting": func(other *node) { other.reportsRest = true },
	} {
		t.Run("the other node is "+state, func(t *testing.T) {
			n, old, behind, other := withBacklog(t)
			prepare(other)
			old.do(store.Set, "k", store.OK)
			n.pass(2 * timeout)
			n.isolate(other)
			old.do(store.Set, "k", store.OK) // so that only one node can win
			n.isolate(old)
			n.until("the node with the longer log wins", func() bool { return behind.role == raft.StateLeader })
			term := behind.Status().Term
			n.pass(2 * timeout)
			s := other.Status()
			if want := state == "current"; s.Serving != want || !want && s.Term != term {
				t.Errorf("it serves: %v, %d terms later", s.Serving, s.Term-term)
			}
		})
	}
}

func TestTransferWaitsForBacklog(t *testing.T) {
	n, leader, behind, _ := withBacklog(t)
	transfer := Request{Kind: Transfer, ID: behind.config.ID}
	if n.ask(leader, transfer).Err == nil {
		t.Fatal("the new leader cannot serve")
	}
	if v := behind.Status().Vitals; v.Resting == "" || v.Suspected() != "" {
		t.Errorf("want a node that a leader of 0.6.0 avoids without a warning, got %+v", v)
	}
	leader.do(store.Set, "k", store.OK)
	behind.slowApply = false
	n.check(n.ask(leader, transfer).Err)
}

func TestStopPrefersShorterBacklog(t *testing.T) {
	n, leader, _, lessBehind := withBacklog(t)
	lessBehind.slowApply = true
	leader.do(store.Set, "k", store.OK)
	n.pass(2 * timeout)
	leader.Retire()
	n.until("the better node leads", func() bool { return leader.Status().Leader == lessBehind.config.ID })
}

// A node that receives no entries has no backlog, but it cannot win an election.
func TestSlowLeaderPrefersTheLongerLog(t *testing.T) {
	n := newNetwork(t, 3)
	for _, x := range n.nodes {
		x.reportsVitals = true
	}
	leader := n.leader(nil)
	lacking, current := n.others(leader)[0], n.others(leader)[1]
	current.omitsBacklog = true
	var chosen uint64
	n.drop = func(m *pb.Message) bool {
		if m.GetType() == pb.MsgTimeoutNow {
			chosen = m.GetTo()
		}
		return m.GetType() == pb.MsgApp && m.GetTo() == lacking.config.ID
	}
	leader.do(store.Set, "k", store.OK)
	leader.stalled = true
	leader.execute(store.Set, "k")
	n.until("it hands over", func() bool { return chosen != 0 })
	if chosen != current.config.ID {
		t.Errorf("the successor is node %d, which lacks a committed entry", chosen)
	}
}

func TestLoadingLeaderAvoidsBacklog(t *testing.T) {
	_, leader, _, current := withBacklog(t)
	leader.rebuilding = true
	leader.tickLoadingLeader()
	if got := leader.raft.BasicStatus().LeadTransferee; got != current.config.ID {
		t.Errorf("it hands over to node %d, want %d", got, current.config.ID)
	}
}
