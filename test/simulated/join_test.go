package simulated

import (
	"errors"
	"fmt"
	"io"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"weensydb"
	"weensydb/client"
	"weensydb/internal/base/sys/network"
	"weensydb/internal/testutil"
	"weensydb/internal/testutil/clustertest"
	"weensydb/internal/testutil/dbtest"
)

var must = testutil.Must

// A node that has joined routes requests before it has loaded its first snapshot.
func TestJoinerServesLargeValues(t *testing.T) {
	testutil.SoakOnly(t)
	t.Parallel()
	clustertest.Simulate(t, func(t *testing.T, c *clustertest.Cluster) {
		c.LogLimit = 64 << 10
		m := c.Start(3).Add()
		m.SetExactSyncTime(time.Second)
		m.Start()
		testutil.Eventually(t, "the node knows the leader", func() bool { return m.Status().Leader != 0 })
		value := strings.Repeat("v", 5000)
		requests := 0
		for ; m.NotReady() != ""; time.Sleep(100 * time.Millisecond) {
			requests++
			if requests == 200 { // with so slow a disk, the node may never catch up with these writes
				m.SetSyncTime(clustertest.UsualSyncTime)
			}
			conn, err := network.Default.Dial(t.Context(), m.Config.Memcache[0])
			must(t, err)
			io.WriteString(conn, "set large 0 0 5000\r\n"+value+"\r\nget large\r\nquit\r\n")
			got, err := io.ReadAll(conn)
			conn.Close()
			if string(got) != "STORED\r\nVALUE large 0 5000\r\n"+value+"\r\nEND\r\n" {
				t.Fatalf("while the node is %q: got %.100q, %v", m.NotReady(), got, err)
			}
		}
		if requests < 5 {
			t.Errorf("only %d requests came before the node was ready", requests)
		}
	})
}

// A node that exits at its start has the exit code of a configuration error, and is not restarted.
func TestJoinerWaitsThroughFaults(t *testing.T) {
	testutil.SoakOnly(t)
	cut := func(_ *testing.T, c *clustertest.Cluster, m *clustertest.Member) {
		m.Join = []string{c.Follower().Peer}
		c.Net.Cut(c.Leader().Host, m.Host)
	}
	fill := func(t *testing.T, c *clustertest.Cluster, _ *clustertest.Member) { fillDisk(t, c.Leader()) }
	for _, test := range []struct {
		reason        string
		voters, shard int
		fault         func(*testing.T, *clustertest.Cluster, *clustertest.Member)
	}{
		{"the firewall", 3, 0, cut},
		{"the firewall", 3, 1, cut},
		{"the disk of a shard is full", 1, 1, fill},
	} {
		t.Run(fmt.Sprint(test.reason, " ", test.shard), func(t *testing.T) {
			t.Parallel()
			clustertest.Simulate(t, func(t *testing.T, c *clustertest.Cluster) {
				log := &trace{began: time.Now()}
				c.Adjust = func(config *weensydb.Config) { config.Logger = log.logger(t, "node", func() bool { return false }) }
				m := c.StartSharded(1, test.voters).Add()
				m.Shard = test.shard
				var explained atomic.Bool
				m.Waiting = func(reason string) { explained.CompareAndSwap(false, strings.Contains(reason, test.reason)) }
				test.fault(t, c, m)
				p := m.Launch(c.Key)
				time.Sleep(20 * time.Second)
				c.Net.Heal()
				for _, m := range c.Members {
					m.Disk.SetCapacity(0)
				}
				node, err := p.Wait()
				must(t, err)
				m.Node = node
				if !explained.Load() {
					t.Error("the node has not said what it waits for")
				}
				if n := strings.Count(log.String(), "adding a shard"); n != test.shard {
					t.Errorf("%d additions of a shard were logged:\n%s", n, log)
				}
			})
		})
	}
}

// fillDisk writes until the only member of shard 0 has used the space that its log had reserved.
func fillDisk(t *testing.T, m *clustertest.Member) {
	m.Disk.SetCapacity(1)
	db := dbtest.Connect(t, client.Config{Addr: m.Config.Memcache[0]})
	testutil.Eventually(t, "the log is full", func() bool {
		return errors.Is(db.Set(t.Context(), "key", make([]byte, 100_000)), client.ErrNoDisk)
	})
}

// A request to join can outlive its process. It must not displace the next process at that address,
// which the leader has admitted but not heard from yet. The leader connects again after a second, and with
// the longer fsyncs that process is then still creating its directory.
func TestJoinRequestOutlivesItsProcess(t *testing.T) {
	testutil.SoakOnly(t) // see TestDamagedMemberJoinsAgain
	t.Parallel()
	for _, fsync := range []time.Duration{time.Millisecond, 100 * time.Millisecond, 400 * time.Millisecond} {
		runScript(t, fmt.Sprint("fsync ", fsync), func(s script) {
			m := s.Start(3).Add()
			m.Join = []string{s.Follower().Peer}
			s.Net.Cut(s.Leader().Host, m.Host)
			first := m.Launch(s.Key)
			time.Sleep(100 * time.Millisecond) // virtual; the leader is trying to connect to the node
			m.PowerOff()
			if _, err := first.Wait(); err == nil {
				s.t.Fatal("the first process has joined")
			}
			s.Net.Heal()
			m.SetExactSyncTime(fsync)
			m.Start()
			m.SetSyncTime(clustertest.UsualSyncTime)
			time.Sleep(5 * time.Second) // virtual; the first request has ended
			s.awaitReady(m)
		})
	}
}

func TestJoinerAdvertisesAnotherNode(t *testing.T) {
	t.Parallel()
	runScript(t, "a member", func(s script) {
		m := s.Start(1).Add()
		m.Advertise = s.Leader().Peer
		m.Join = []string{s.AddShard(0, 1)[0].Peer}
		if err := m.TryStart(s.Key); !strings.Contains(fmt.Sprint(err), "belongs to node 1, which is running") {
			s.t.Errorf("the start gets %v", err)
		}
	})
	runScript(t, "an empty node", func(s script) {
		other := s.Start(1).Add()
		other.Join = []string{s.Add().Peer} // which never starts
		p := other.Launch(s.Key)
		defer p.Wait()
		defer p.Interrupt()
		s.wantJoinerToWait(other.Peer, "another process answers")
	})
	runScript(t, "a member of another shard", func(s script) {
		s.StartSharded(2, 1)
		s.wantJoinerToWait(s.LeaderOf(1).Peer, "another process answers")
	})
	runScript(t, "a port for clients", func(s script) {
		s.wantJoinerToWait(s.Start(1).Leader().Config.Memcache[0], "cannot tell which node answers")
	})
}

// wantJoinerToWait checks that a new node that advertises an address is not admitted, and says why.
func (s script) wantJoinerToWait(address, why string) {
	m := s.Add()
	m.Advertise = address
	m.Join = []string{s.Leader().Peer}
	var explained atomic.Bool
	m.Waiting = func(reason string) { explained.CompareAndSwap(false, strings.Contains(reason, why)) }
	p := m.Launch(s.Key)
	testutil.Eventually(s.t, "the node says what it waits for", explained.Load)
	p.Interrupt()
	if _, err := p.Wait(); err == nil {
		s.t.Error("the node has joined")
	}
}
