package replica

import (
	"slices"
	"strings"
	"testing"
	"time"

	pb "go.etcd.io/raft/v3/raftpb"

	"weensydb/internal/cluster/group"
	"weensydb/internal/storage/store"
	"weensydb/internal/testutil"
)

func wantRefusal(t *testing.T, err error, text string) {
	t.Helper()
	if err == nil || !strings.Contains(err.Error(), text) {
		t.Fatalf("error %v, want one with %q", err, text)
	}
}

func TestReadsNeedAQuorumButNoEntry(t *testing.T) {
	n := newNetwork(t, 3)
	leader := n.leader(nil)
	written := leader.written
	leader.do(store.Get, "k", store.NotFound)
	if leader.written != written {
		t.Error("a read was logged")
	}
	n.isolate(leader)
	_, answered := leader.execute(store.Get, "k")
	n.leader(leader)
	n.heal()
	if n.pass(3 * timeout); *answered {
		t.Error("an isolated leader answered a read")
	}
}

func TestPositionOutOfSequenceStopsTheReplica(t *testing.T) {
	n := newNetwork(t, 3)
	leader := n.leader(nil)
	leader.rounds.position++
	_, answered := leader.execute(store.Set, "k")
	n.until("the leader stops", func() bool { return leader.Err() != nil })
	wantRefusal(t, leader.Err(), "out of sequence")
	if *answered || leader.Status().Serving {
		t.Error("it goes on serving")
	}
}

func TestDroppedProposalIsNeverAnswered(t *testing.T) {
	n := newNetwork(t, 3)
	leader := n.leader(nil)
	n.drop = func(m *pb.Message) bool { return m.GetType() == pb.MsgTimeoutNow }
	leader.raft.TransferLeader(n.others(leader)[0].config.ID) // behind the Replica's back
	_, answered := leader.execute(store.Set, "k")
	n.until("the leader undoes the write", func() bool { return leader.Status().Undos == 1 })
	n.leader(nil).do(store.Get, "k", store.NotFound)
	if *answered {
		t.Error("the write was acknowledged")
	}
}

func TestRebuildingNodeVotesAndLetsOthersWin(t *testing.T) {
	n := newNetwork(t, 3)
	old := n.leader(nil)
	old.slowLoad = true
	n.isolate(old)
	old.execute(store.Flush, "") // It cannot be undone.
	old.execute(store.Set, "lost")
	second := n.leader(old)
	n.heal()
	n.until("it follows", func() bool { return old.Status().Leader == second.config.ID && old.Status().Rebuilds == 1 })
	elections := old.Status().Elections
	old.Receive(&pb.Message{Type: pb.MsgTimeoutNow.Enum(), From: &second.config.ID, To: &old.config.ID, Term: new(second.Status().Term)})
	n.isolate(second)
	third := n.leader(second)
	third.do(store.Set, "k", store.OK) // with the old leader's vote and log
	if third == old || old.Status().Elections != elections {
		t.Fatal("it campaigned without a Table")
	}
	old.slowLoad = false
	n.pass(timeout)
	n.check(n.ask(third, Request{Kind: Transfer, ID: old.config.ID}).Err)
	n.leader(second)
	old.do(store.Get, "lost", store.NotFound)
	old.do(store.Get, "k", store.OK)
}

func TestFailedTransferResumesAdmission(t *testing.T) {
	n := newNetwork(t, 3)
	leader := n.leader(nil)
	term := leader.Status().Term
	n.drop = func(m *pb.Message) bool { return m.GetType() == pb.MsgTimeoutNow }
	_, answered := leader.execute(store.Set, "before")
	wantRefusal(t, n.ask(leader, Request{Kind: Transfer}).Err, "did not take over")
	if n.leader(nil) != leader || leader.Status().Term != term || !*answered {
		t.Fatalf("status %+v, answered %v", leader.Status(), *answered)
	}
	leader.do(store.Set, "after", store.OK)
}

func TestStalledLeaderMakesWay(t *testing.T) {
	n := newNetwork(t, 3)
	stalled := n.leader(nil)
	stalled.stalled = true
	_, answered := stalled.execute(store.Set, "k")
	if n.pass(4 * timeout); !stalled.Status().Serving {
		t.Fatal("it gave up early")
	}
	next := n.leader(stalled)
	next.do(store.Set, "other", store.OK)
	stalled.stalled = false
	n.until("it catches up", func() bool { return stalled.Status().Position == next.Status().Position })
	if *answered {
		t.Error("a round completed outside its term")
	}
}

func TestFullLeaderTransfersIfItCan(t *testing.T) {
	n := newNetwork(t, 3)
	leader := n.leader(nil)
	for _, x := range n.nodes {
		x.full = true
	}
	n.pass(3 * timeout)
	leader.do(store.Set, "k", store.NoDisk)
	leader.do(store.Get, "k", store.NotFound)
	roomy := n.others(leader)[1]
	roomy.full = false
	if n.leader(leader) != roomy {
		t.Fatal("a full node leads")
	}
	roomy.do(store.Set, "k", store.NoDisk) // it has no quorum with space
	leader.full = false
	n.pass(timeout)
	roomy.do(store.Set, "k", store.OK)
	n.isolate(leader)
	n.pass(timeout)
	roomy.do(store.Set, "k", store.NoDisk)
}

func TestFullLeaderTransfersWithAnEntryThatDoesNotFit(t *testing.T) {
	n := newNetwork(t, 3)
	full := n.leader(nil)
	full.stalled = true
	_, answered := full.execute(store.Set, "k")
	full.full = true
	n.pass(2 * timeout)
	next := full.Status().Leader
	if next == 0 || next == full.config.ID {
		t.Fatalf("the full node follows no other: %+v", full.Status())
	}
	n.leader(full).do(store.Set, "other", store.OK)
	if n.pass(2 * stallTimeouts * timeout); full.Status().Leader != next {
		t.Errorf("the full node no longer knows where to send requests: %+v", full.Status())
	}
	full.full, full.stalled = false, false
	n.until("it catches up", func() bool { return full.Status().Position == n.leader(full).Status().Position })
	if *answered {
		t.Error("a round completed outside its term")
	}
}

func TestNewLeaderKnowsThatItsFollowersAreFull(t *testing.T) {
	for phase := range time.Duration(ticksPerTimeout) {
		n := newNetwork(t, 3)
		leader := n.leader(nil)
		for _, x := range n.nodes {
			x.full = true
		}
		n.pass(3 * timeout)
		roomy := n.others(leader)[1]
		roomy.nextTick += phase * roomy.heartbeat() / ticksPerTimeout
		roomy.full = false
		n.until("it serves", func() bool { return roomy.Status().Serving })
		roomy.do(store.Set, "k", store.NoDisk)
	}
}

func TestSilentFollowersStayFull(t *testing.T) {
	n := newNetwork(t, 3)
	leader := n.leader(nil)
	for _, x := range n.others(leader) {
		x.full, x.stalled = true, true
	}
	n.pass(timeout)
	n.isolate(leader)
	n.pass(timeout * 7 / 10)
	if status, _ := leader.execute(store.Set, "k"); status != store.NoDisk {
		t.Errorf("a write has status %v, want NoDisk", status)
	}
	n.heal()
	leader.do(store.Get, "k", store.NotFound)
}

func TestSteadyReadsDoNotProlongAdvance(t *testing.T) {
	x := newNetwork(t, 1).leader(nil)
	reads, woken := 0, false
	var read func()
	read = func() {
		if reads++; reads < 10*maxPasses {
			x.Rounds().WhenStable(x.Rounds().Barrier(0), read)
		}
	}
	read()
	x.config.Wake = func() { woken = true }
	if x.Advance(); reads > maxPasses+1 || !woken {
		t.Errorf("%d reads in one call; another is requested: %v", reads, woken)
	}
	x.net.until("all reads are answered", func() bool { return reads == 10*maxPasses })
}

func TestRemovalDemotesAnUnreachableVoter(t *testing.T) {
	n := newNetwork(t, 5)
	leader := n.leader(nil)
	others := n.others(leader)
	down := others[0].config.ID
	n.isolate(others[0])
	n.pass(timeout)
	wantRefusal(t, n.ask(leader, Request{Kind: Remove, ID: others[1].config.ID}).Err, "remove or replace that one first")
	n.drop = func(m *pb.Message) bool { return m.GetTo() == down || m.GetTo() == others[1].config.ID }
	n.pass(timeout)
	n.check(n.ask(leader, Request{Kind: Remove, ID: others[1].config.ID, Force: true}).Err)
	if m := leader.Membership(); len(m.Voters) != 3 || len(m.Learners) != 1 || m.Learners[0] != down {
		t.Fatalf("membership %+v, want the unreachable node %d demoted", m, down)
	}
	leader.do(store.Set, "k", store.OK)
}

func TestJoinIsRepeatableAndNeedsAFreeAddress(t *testing.T) {
	n := newNetwork(t, 3)
	leader := n.leader(nil)
	join := func(address string, token uint64, version int) Outcome {
		return n.ask(leader, Request{Kind: Join, Member: group.Member{Address: address, Token: token, MaxVersion: version}})
	}
	wantRefusal(t, join("b", 1, group.MinVersion).Err, "belongs to node 2")
	wantRefusal(t, join("x", 1, group.MinVersion-1).Err, "format version")
	for _, c := range []struct{ token, id uint64 }{{1, 4}, {1, 4}, {2, 5}} {
		if got := join("x", c.token, group.MinVersion); got.Err != nil || got.ID != c.id {
			t.Fatalf("token %d gives %+v, want ID %d", c.token, got, c.id)
		}
	}
	if m := leader.Membership(); len(m.Members) != 4 || !m.Removed(4) {
		t.Fatalf("the first attempt is still in %+v", m)
	}
}

// A late response of a lost node must not make its replacement a voter beside it.
func TestReplacementIsNotPromotedBesideItsPredecessor(t *testing.T) {
	n := newNetwork(t, 3)
	leader := n.leader(nil)
	lost, _ := leader.members().Find(n.others(leader)[0].config.ID)
	n.isolate(n.others(leader)[0])
	n.pass(timeout)
	for _, address := range []string{lost.Address, "x"} {
		n.check(n.ask(leader, Request{Kind: Join, Member: group.Member{Address: address, Token: 1, MaxVersion: group.MinVersion}}).Err)
	}
	respond := func(ids ...uint64) {
		for end := n.now + timeout; n.now < end; n.step() {
			last, _ := leader.LastIndex()
			for _, id := range ids {
				leader.Receive(&pb.Message{Type: pb.MsgAppResp.Enum(), From: &id, To: &leader.config.ID, Term: new(leader.state.Term), Index: &last})
			}
		}
	}
	respond(lost.ID, 4, 5)
	respond(4, 5)
	if m := leader.Membership(); len(m.Voters) != 3 || !m.Votes(4) || !m.Removed(lost.ID) {
		t.Fatalf("membership %+v, want node %d replaced by node 4", m, lost.ID)
	}
}

func TestUpgradeWaitsForEveryMember(t *testing.T) {
	n := newNetwork(t, 3)
	leader := n.leader(nil)
	for i, x := range n.nodes {
		x.config.MaxVersion = group.MinVersion + 1
		n.pass(timeout)
		want := group.MinVersion + i/2
		got := n.ask(leader, Request{Kind: Upgrade})
		if got != (Outcome{From: group.MinVersion, To: want}) {
			t.Fatalf("with %d new nodes: %+v", i+1, got)
		}
		leader.do(store.Set, "k", store.OK)
		last, _ := leader.LastIndex()
		entries, err := leader.Entries(last, last+1, 0)
		n.check(err)
		if h, _, _ := group.ParseEntry(entries[0].GetData()); h.Version != want {
			t.Fatalf("with %d new nodes an entry has version %d", i+1, h.Version)
		}
	}
}

func TestLeaderRaisesAnOldFormatBeforeItServes(t *testing.T) {
	n := newNetworkInFormat(t, 3, group.FirstVersion)
	isChange := func(e *pb.Entry) bool { return e.GetType() == pb.EntryConfChangeV2 }
	var first uint64
	n.drop = func(m *pb.Message) bool {
		if first == 0 && slices.ContainsFunc(m.GetEntries(), isChange) {
			first = m.GetFrom()
		}
		return m.GetFrom() == first // the first leader is lost before its change commits
	}
	leader := n.leader(nil)
	if leader.config.ID == first || leader.members().Version != group.MinVersion {
		t.Fatalf("node %d serves in format %d, and node %d was lost", leader.config.ID, leader.members().Version, first)
	}
	leader.do(store.Set, "k", store.OK)
	n.drop = func(*pb.Message) bool { return false }
	n.until("every member has the format", func() bool {
		return !slices.ContainsFunc(n.nodes, func(x *node) bool { return x.members().Version != group.MinVersion })
	})
}

func TestMutantsOfTheMinimumFormat(t *testing.T) {
	testutil.CatchMutants(t, ".", []testutil.Mutant{{
		Name: "a leader serves in an old format", Test: "TestLeaderRaisesAnOldFormatBeforeItServes", File: "table.go",
		Old: "if r.members().Version < group.MinVersion {", New: "if !active && r.members().Version < group.MinVersion {",
	}})
}
