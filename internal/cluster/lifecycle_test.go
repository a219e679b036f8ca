package cluster_test

import (
	"errors"
	"fmt"
	"io"
	"log"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"

	"weensydb"
	"weensydb/client"
	"weensydb/internal/cluster"
	"weensydb/internal/cluster/admin"
	"weensydb/internal/cluster/replica"
	"weensydb/internal/cluster/storage"
	"weensydb/internal/cluster/transport"
	"weensydb/internal/testutil"
	"weensydb/internal/testutil/clustertest"
)

// roles returns the IDs of the voters and of the other members.
func roles(status admin.Status) (voters, learners []uint64) {
	for _, n := range status.Nodes {
		if n.Voter {
			voters = append(voters, n.ID)
		} else {
			learners = append(learners, n.ID)
		}
	}
	return voters, learners
}

func awaitFailure(t *testing.T, m *clustertest.Member) error {
	t.Helper()
	testutil.Eventually(t, "the node stops", func() bool { return m.Err() != nil })
	err := m.Err()
	m.Close()
	m.Node = nil
	return err
}

// startAndFail returns the error of a node that stops during its start or later.
func startAndFail(t *testing.T, m *clustertest.Member, key *transport.Key) error {
	t.Helper()
	if err := m.TryStart(key); err != nil {
		return err
	}
	return awaitFailure(t, m)
}

func TestConvertedDirectoryKeepsItsState(t *testing.T) {
	simulate(t, func(t *testing.T, c *clustertest.Cluster) {
		first := c.Add()
		stop := first.StartSingle()
		converse(t, first.Config.Memcache[0], lines("set k 0 0 1\nv\nlock l 600000\nsend box 2\nhi\nbegin\nset p 0 0 1\np\nprepare t\n"))
		stop()
		first.Init()
		c.StartMembers(3)
		joined := c.Members[2]
		lead(t, joined)
		if n := joined.Status().SnapshotsReceived; n == 0 {
			t.Error("the new node received no snapshot")
		}
		got := converse(t, joined.Config.Memcache[0], lines("cas k 0 0 1 1\nw\nlock l 1000\nunlock l 2\nrecv box\nabort t\nget p\n"))
		if want := lines("STORED\nBUSY\nUNLOCKED\nMESSAGE box 2 #3\nhi\nOK\nEND\n"); got != want {
			t.Errorf("got\n%s\nwant\n%s", got, want)
		}
	})
}

func TestAllNodesRestart(t *testing.T) {
	simulate(t, func(t *testing.T, c *clustertest.Cluster) {
		c.Start(3)
		set(t, dial(t, c.MemcacheAddrs()), "k", "v")
		last := c.Leader()
		for _, m := range c.Members {
			if m != last {
				m.Stop()
			}
		}
		testutil.Eventually(t, "the last node reports the lost quorum", func() bool { return last.NotReady() == "no leader" })
		status, err := last.Admin().Status(t.Context())
		if unreachable := slices.DeleteFunc(status.Nodes, func(n admin.NodeStatus) bool { return n.Role != admin.Unreachable }); err != nil || status.Leader != 0 || len(unreachable) != 2 {
			t.Fatalf("status without a quorum: %+v, %v", status, err)
		}
		wantError(t, last.Admin().Remove(t.Context(), 1), "no quorum")
		last.Stop()
		for _, m := range c.Members {
			m.Start()
		}
		wantValue(t, dialMember(t, c.Follower()), "k", "v")
	})
}

func TestFollowerBehindTheLogGetsASnapshot(t *testing.T) {
	simulate(t, func(t *testing.T, c *clustertest.Cluster) {
		c.Start(3)
		behind := c.Follower()
		behind.Stop()
		cl, value := dialMember(t, c.Leader()), strings.Repeat("v", 900<<10)
		for i := range 8 {
			set(t, cl, fmt.Sprint("k", i%2), value)
		}
		set(t, cl, "last", "v")
		for _, m := range c.Members { // whichever leads later has dropped its log
			if m != behind {
				lead(t, m)
				converse(t, m.Config.Memcache[0], "snapshot\r\n")
			}
		}
		behind.Start()
		lead(t, behind)
		if n := behind.Status().SnapshotsReceived; n != 1 {
			t.Errorf("%d snapshots received, want 1", n)
		}
		cl = dialMember(t, behind)
		wantValue(t, cl, "k1", value)
		wantValue(t, cl, "last", "v")
	})
}

func TestRemove(t *testing.T) {
	simulate(t, func(t *testing.T, c *clustertest.Cluster) {
		c.Start(3)
		cl := dial(t, c.MemcacheAddrs())
		set(t, cl, "k", "v")
		spare := c.Add()
		spare.Start()
		awaitReady(t, spare)
		wantError(t, spare.Admin().Remove(t.Context(), 9), "not a member")
		_, err := spare.Admin().Transfer(t.Context(), 4)
		wantError(t, err, "not a voter")

		// The leader is asked to remove itself, and the learner takes its place.
		leader := c.Leader()
		check(t, leader.Admin().Remove(t.Context(), leader.Status().ID))
		if err := awaitFailure(t, leader); !errors.Is(err, cluster.ErrRemoved) {
			t.Fatal(err)
		}
		if voters, learners := roles(c.AwaitVoters(3)); !slices.Contains(voters, 4) || len(learners) > 0 {
			t.Fatalf("voters %v and learners %v", voters, learners)
		}

		// A refusal leaves the leader in place.
		leader = c.Leader()
		wantError(t, leader.Admin().Remove(t.Context(), leader.Status().ID), "would leave one voter")
		if c.Leader() != leader {
			t.Fatal("a refused removal has transferred the leadership")
		}

		// A node that is down learns of its removal when it returns. The voters stay odd.
		down := c.Follower()
		id := down.Status().ID
		wantError(t, down.Admin().Remove(t.Context(), id), "would leave one voter")
		down.Stop()
		wantError(t, c.Leader().Admin().Remove(t.Context(), id), "would leave one voter")
		_, err = c.Follower().Admin().Change(t.Context(), replica.Request{Kind: replica.Remove, ID: id, Force: true})
		check(t, err)
		voters, learners := roles(c.AwaitVoters(1))
		if len(learners) != 1 {
			t.Fatalf("voters %v and learners %v", voters, learners)
		}
		if err := startAndFail(t, down, c.Key); !errors.Is(err, cluster.ErrRemoved) {
			t.Fatal(err)
		}
		wantError(t, c.Leader().Admin().Remove(t.Context(), voters[0]), "only voter")
		wantValue(t, dialMember(t, c.Leader()), "k", "v")
	})
}

func TestFiveVotersSurviveTwoStops(t *testing.T) {
	simulate(t, func(t *testing.T, c *clustertest.Cluster) {
		c.Start(5)
		cl := dial(t, c.MemcacheAddrs())
		for i := range 2 {
			set(t, cl, fmt.Sprint("k", i), "v")
			c.Leader().Stop()
		}
		wantValue(t, cl, "k0", "v")
		wantValue(t, cl, "k1", "v")
		_, _, err := c.Leader().Admin().Upgrade(t.Context())
		wantError(t, err, "is unreachable")
	})
}

func TestRecoverFromLostQuorum(t *testing.T) {
	simulate(t, func(t *testing.T, c *clustertest.Cluster) {
		c.Start(3)
		survivor := c.Members[2]
		lead(t, survivor)
		all := dial(t, c.MemcacheAddrs())
		set(t, all, "k", "v")
		position := positionOf(t, all)
		for _, m := range c.Members {
			m.Stop()
		}
		_, err := storage.Recover(survivor.StorageOptions(), "")
		check(t, err)
		survivor.Start()
		cl := dialMember(t, survivor)
		wantValue(t, cl, "k", "v")
		if _, err := watchedKeys(t, all.Watch, position); !errors.Is(err, client.ErrOtherDatabase) {
			t.Errorf("a client of the old cluster continues its watch in the new one: %v", err)
		}

		old := c.Members[0]
		old.Start()
		testutil.Eventually(t, "a node of the old cluster names the cause", func() bool { return strings.Contains(old.Status().Error, "cluster") })
		set(t, cl, "k", "w")
		if token := wantValue(t, cl, "k", "w").CAS; token < 1<<40 {
			t.Errorf("a new CAS token is %d, which the old cluster may have issued", token)
		}
	})
}

func TestKeyRotation(t *testing.T) {
	simulate(t, func(t *testing.T, c *clustertest.Cluster) {
		c.Start(3)
		old, err := transport.LoadKey(c.KeyFile)
		check(t, err)
		cl := dialMember(t, c.Follower())
		for i, step := range []transport.RotationStep{transport.StepAdd, transport.StepSwitch, transport.StepRetire} {
			check(t, transport.RotateKeyFile(c.KeyFile, step))
			check(t, c.Key.Reload())
			set(t, cl, "step", fmt.Sprint(i))
		}
		c.AwaitVoters(3)
		_, err = admin.Client{Addr: c.Members[0].Peer, Key: old}.Status(t.Context())
		wantError(t, err, "key")
	})
}

// wantRefusal wants an error that serve reports as a configuration error.
func wantRefusal(t *testing.T, err error, text string) {
	t.Helper()
	wantError(t, err, text)
	if refusal := new(transport.Refusal); !errors.As(err, &refusal) {
		t.Errorf("%v is not a Refusal", err)
	}
}

// copyBeside adds a copy of a stopped member's directory, with another cluster port on the same host.
func copyBeside(c *clustertest.Cluster, original *clustertest.Member) *clustertest.Member {
	m := c.Add()
	m.CopyDisk(original)
	m.MoveTo(original.Host)
	m.Peer = m.Host.IP.String() + ":7164"
	return m
}

func TestMistakesHarmNobody(t *testing.T) {
	testutil.SoakOnly(t)
	simulate(t, func(t *testing.T, c *clustertest.Cluster) {
		c.Start(3)
		cl := dial(t, c.MemcacheAddrs())
		for i := range 14 {
			set(t, cl, fmt.Sprint("big", i), strings.Repeat("v", 900<<10))
		}

		wantRefusal(t, c.Add().TryStart(c.NewCluster(t).Key), "key")
		m := c.Add()
		m.Config.MaxItemSize = 2 << 20
		wantRefusal(t, m.TryStart(c.Key), "--max-item-size")
		m = c.Add()
		m.Config.Memory = 16 << 20
		wantRefusal(t, m.TryStart(c.Key), "--memory")
		m.Join = nil
		if err := m.TryStart(c.Key); !errors.Is(err, storage.ErrEmpty) {
			t.Fatalf("an empty directory without Join gives %v", err)
		}

		m = c.Add()
		m.Advertise = c.Net.NewHost().IP.String() + ":6164"
		wantRefusal(t, m.TryStart(c.Key), "--advertise")
		m = c.Add()
		m.Init()
		wantRefusal(t, m.TryStart(c.Key), "is the only node of cluster")
		l, err := c.Net.NewHost().Start().Listen(":443")
		check(t, err)
		web := &httptest.Server{Listener: l, Config: &http.Server{ErrorLog: log.New(io.Discard, "", 0)}}
		web.StartTLS()
		defer web.Close()
		m = c.Add()
		m.Join = []string{web.Listener.Addr().String()}
		wantRefusal(t, m.TryStart(c.Key), "not the cluster port")
		if transport.Answers(t.Context(), m.Join[0]) || !transport.Answers(t.Context(), c.Members[0].Peer) {
			t.Error("Answers does not tell a node from another TLS server")
		}

		original := c.Follower()
		original.Stop()
		copied := copyBeside(c, original)
		original.Start()
		wantRefusal(t, copied.TryStart(c.Key), "it was copied or moved")

		original.Stop()
		original.Config.Memory = 16 << 20
		wantRefusal(t, startAndFail(t, original, c.Key), "raise --memory")
		set(t, cl, "more", strings.Repeat("v", 900<<10))
		original.Config.Memory = 64 << 20
		original.Start()
		if status := c.AwaitVoters(3); len(status.Nodes) != 3 {
			t.Fatalf("%d members", len(status.Nodes))
		}

		// The copy takes the place of its original, which has acknowledged more since.
		set(t, cl, "k", "v")
		position := c.Leader().Status().Position
		testutil.Eventually(t, "the original has the write", func() bool { return original.Status().Position >= position })
		original.Stop()
		original.CopyDisk(copied)
		original.Start()
		awaitReady(t, original)
		lead(t, original)
		wantValue(t, dialMember(t, original), "k", "v")
	})
}

func TestJoinerWithTheClustersLimitIsAdmitted(t *testing.T) {
	simulate(t, func(t *testing.T, c *clustertest.Cluster) {
		c.Adjust = func(config *weensydb.Config) { config.Memory = 32 << 20 }
		c.Start(1)
		leader := c.Members[0]
		cl := dialMember(t, leader)
		for i := range 15 {
			set(t, cl, fmt.Sprint("big", i), strings.Repeat("v", 900<<10))
		}
		leader.SetMemoryLimit(16 << 20) // the items exceed it, as they can on the successor of a full leader
		m := c.Add()
		m.Config.Memory = 16 << 20
		m.Start()
	})
}
