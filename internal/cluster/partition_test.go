package cluster_test

import (
	"bufio"
	"fmt"
	"io"
	"net"
	"strings"
	"testing"
	"time"

	"weensydb"
	"weensydb/internal/testutil"
	"weensydb/internal/testutil/clustertest"
)

// wantLine reads one line of a reply.
func wantLine(t *testing.T, replies *bufio.Reader, want string) {
	t.Helper()
	if line, err := replies.ReadString('\n'); line != want+"\r\n" {
		t.Fatalf("got %q (%v), want %q", line, err, want)
	}
}

// openSession returns a connection that m has served.
func openSession(t *testing.T, m *clustertest.Member) (net.Conn, *bufio.Reader) {
	t.Helper()
	conn, replies := awaitReply(t, m, "get none\r\n")
	wantLine(t, replies, "END")
	return conn, replies
}

func TestWriteOfAnIsolatedFollowerNeverComesLate(t *testing.T) {
	simulate(t, func(t *testing.T, c *clustertest.Cluster) {
		c.Start(3)
		follower, db := c.Follower(), dialMember(t, c.Leader())
		conn, replies := openSession(t, follower)
		c.Net.Isolate(follower.Host)
		io.WriteString(conn, lines("set k 0 0 3\nold\n"))
		wantLine(t, replies, "SERVER_ERROR outcome unknown")
		set(t, db, "k", "new")
		c.Net.Heal()
		time.Sleep(5 * time.Second) // the lost packets arrive
		c.AwaitVoters(3)
		wantValue(t, db, "k", "new")
	})
}

func TestWaitersOfAnIsolatedFollowerWinNothing(t *testing.T) {
	simulate(t, func(t *testing.T, c *clustertest.Cluster) {
		c.Start(3)
		leader, follower := c.Leader(), c.Follower()
		grant, err := dialMember(t, leader).Mutex("job").Lock(t.Context())
		check(t, err)
		for _, request := range []string{"recv job 600000\r\n", "lock job 600000 600000\r\n"} {
			io.WriteString(connect(t, follower.Config.Memcache[0]), request)
		}
		testutil.Eventually(t, "the follower's clients wait", func() bool { return leader.Counters().Table.Locks.Waiters == 2 })
		c.Net.Isolate(follower.Host)
		testutil.Eventually(t, "the leader drops them", func() bool { return leader.Counters().Table.Locks.Waiters == 0 })
		check(t, grant.Unlock(t.Context()))
		wantReplies(t, leader, nil, "send job 2\nhi\nlocks job\nrecv job 0\n", "SENT\nEND\nMESSAGE job 2\nhi\n")
	})
}

func TestFollowerThatOnlyHearsTheLeaderIsNotReady(t *testing.T) {
	simulate(t, func(t *testing.T, c *clustertest.Cluster) {
		c.Start(3)
		follower := c.Follower()
		conn, replies := openSession(t, follower)
		c.Net.Cut(follower.Host, c.Leader().Host)
		io.WriteString(conn, lines("set k 0 0 1\nv\n"))
		testutil.Eventually(t, "the follower is not ready", func() bool { return follower.NotReady() != "" })
		wantLine(t, replies, "SERVER_ERROR outcome unknown")
	})
}

// An isolated leader lacks the newer items, so its empty listing must not count as a success.
func TestDeletePrefixInASilentPartition(t *testing.T) {
	simulate(t, func(t *testing.T, c *clustertest.Cluster) {
		isolated := c.Start(3).Leader()
		conn, replies := openSession(t, isolated)
		c.Net.Isolate(isolated.Host)
		io.WriteString(conn, "delete_prefix p\r\n")
		wantLine(t, replies, "SERVER_ERROR not leader")
		wantReplies(t, c.Leader(), nil, "ms p1 0\n\n", "HD\n")
		c.Net.Heal()
		c.AwaitVoters(3)
		wantReplies(t, isolated, nil, "mg p1\ndelete_prefix p\n", "HD\nDELETED 1\n")
		wantReplies(t, c.Leader(), nil, "mg p1\n", "EN\n")
	})
}

func TestHealthInAPartition(t *testing.T) {
	simulate(t, func(t *testing.T, c *clustertest.Cluster) {
		want := func(m *clustertest.Member, texts ...string) {
			t.Helper()
			report := converse(t, m.Config.Memcache[0], "auth root secret\r\nstats health\r\nstats users\r\nstats node\r\n")
			for _, text := range texts {
				if !strings.Contains(report, text) {
					t.Errorf("%s reports %q, want %q", m.Peer, report, text)
				}
			}
		}
		requireUsers(t, c)
		isolated := c.Start(3).Leader()
		c.Net.Isolate(isolated.Host)
		time.Sleep(10 * time.Second)
		for _, m := range c.Members {
			want(m, lines("STAT 1:user root\nSTAT 1:connections 1\n"))
			want(m, lines(fmt.Sprintf("STAT node %d\nSTAT nodes 3\nEND\n", m.Status().ID)))
			if m == isolated {
				want(m, "critical", "This node reaches no leader")
				continue
			}
			want(m, isolated.Peer+" is unreachable", "no_fault_tolerance", "Fault tolerance is lost: 2 of 3")
			if reason := m.NotReady(); reason != "" {
				t.Errorf("%s is not ready: %s", m.Peer, reason)
			}
		}
		c.Net.Heal()
		time.Sleep(10 * time.Second)
		for _, m := range c.Members {
			want(m, "STAT conditions 0\r\n")
		}
	})
}

func TestLargeTransactionOnSlowNetwork(t *testing.T) {
	testutil.SoakOnly(t)
	simulate(t, func(t *testing.T, c *clustertest.Cluster) {
		const items, size, followers = 8, 1_000_000, 2
		c.Adjust = func(config *weensydb.Config) { config.Memory = 256 << 20 }
		c.Net.SetWindow(128 << 10) // as congestion control would
		leader := c.Start(3).Leader()
		term := leader.Status().Term
		leader.Host.SetBandwidth(int(followers * items * size / (2.5 * c.ElectionTimeout.Seconds())))
		script := "begin\n"
		for i := range items {
			script += fmt.Sprintf("set k%d 0 0 %d\n%s\n", i, size, strings.Repeat("x", size))
		}
		began := time.Now()
		wantReplies(t, leader, nil, script+"commit\n", "OK\n"+strings.Repeat("QUEUED\n", items)+strings.Repeat("STORED\n", items)+"COMMITTED\n")
		if took := time.Since(began); took < 2*c.ElectionTimeout {
			t.Errorf("the transaction took only %v, which tests nothing", took)
		}
		c.AwaitVoters(3)
		if now := c.Leader().Status().Term; now != term {
			t.Errorf("the term has changed from %d to %d", term, now)
		}
	})
}
