package simulated

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"weensydb"
	"weensydb/internal/testutil/clustertest"
)

// slowLinks starts three nodes. The leader's link can replicate slowCapacity sets a second.
func (s script) slowLinks() (leader *clustertest.Member) {
	s.Start(3)
	for _, m := range s.Members {
		m.Host.Throttle(2*slowRate, 0)
	}
	return s.Leader()
}

// slowDisks limits all disks to slowCapacity sets a second.
func (s script) slowDisks() {
	for _, m := range s.Members {
		m.SetDiskRate(slowRate)
	}
}

// slowSingle starts a server without a cluster, with a slow disk.
func (s script) slowSingle() *clustertest.Member {
	m := s.Add()
	m.StartSingle()
	s.slowDisks()
	return m
}

// probe reads an item and renews a lock through m, until it is stopped. Each must succeed within a limit.
func (s script) probe(m *clustertest.Member, limit time.Duration) (stop func()) {
	s.fill(m, "probe", 1, 5000)
	conn := s.dial(m)
	conn.send("lock probe 10000\n")
	fence := strings.Fields(conn.line())[1]
	return s.during(func(ctx context.Context) {
		var slowest time.Duration
		for ; ctx.Err() == nil; time.Sleep(200 * time.Millisecond) {
			for _, step := range [][2]string{{"mg probe0 v\n", "VA"}, {"renew probe " + fence + " 10000\n", "RENEWED"}} {
				began := time.Now()
				conn.send(step[0])
				if reply := conn.line(); !strings.HasPrefix(reply, step[1]) {
					s.t.Errorf("%q: got %q", step[0], reply)
					return
				}
				if step[1] == "VA" {
					conn.line()
				}
				slowest = max(slowest, time.Since(began))
			}
		}
		if s.t.Logf("the slowest read or renewal took %v", slowest); slowest > limit {
			s.t.Errorf("want at most %v", limit)
		}
	})
}

// overload sends half the capacity, then twice the capacity for ten seconds, and then half again. It checks
// that this ends the failures in time, and returns the share of the capacity that the burst has used.
func (c *crowd) overload(capacity int) (share float64) {
	c.t.Helper()
	c.send(capacity/2, 2)
	if _, last := c.results(); !last.IsZero() {
		c.t.Fatal("a set has failed before the burst")
	}
	share = c.send(2*capacity, 10) / float64(capacity)
	ended := time.Now()
	c.send(capacity/2, int(c.recovery.Seconds())+2)
	c.running.Wait()
	_, last := c.results()
	c.t.Logf("%.0f%% of the capacity was answered in time; the last failed attempt began %v after the burst", 100*share, last.Sub(ended))
	if last.IsZero() || last.Sub(ended) > c.recovery {
		c.t.Errorf("want failures, for at most %v after the burst", c.recovery)
	}
	return share
}

// wantGoodput overloads a database that has a node m.
func (c *crowd) wantGoodput(capacity int, m *clustertest.Member) {
	c.t.Helper()
	defer c.probe(m, 4*time.Second)()
	if c.overload(capacity) < 0.5 {
		c.t.Error("want at least half of the capacity")
	}
}

func (s script) droppedWrites(m *clustertest.Member) (count int) {
	conn := s.dial(m)
	conn.send("stats\n")
	for line := conn.line(); strings.HasPrefix(line, "STAT"); line = conn.line() {
		fmt.Sscanf(line, "STAT dropped_writes %d", &count)
	}
	return count
}

func TestOverload(t *testing.T) {
	t.Parallel()
	runScript(t, "single node", func(s script) {
		m := s.slowSingle()
		s.newCrowd(textSetters(m)...).wantGoodput(slowCapacity, m)
		if s.droppedWrites(m) == 0 {
			s.t.Error("no dropped write was counted")
		}
	})
	runSlowScript(t, "links of the leader", false, func(s script) {
		leader := s.slowLinks()
		s.newCrowd(textSetters(leader)...).wantGoodput(slowCapacity, leader)
	})
	runSlowScript(t, "links of all nodes", false, func(s script) {
		s.slowLinks()
		s.newCrowd(textSetters(s.Members...)...).wantGoodput(slowCapacity, s.Follower())
	})
	// The followers cannot even pass on all sets.
	for factor, recovery := range map[int]time.Duration{1: 10 * time.Second, 10: 5 * time.Second} {
		runSlowScript(t, fmt.Sprintf("links of the followers with %d KB", 10*factor), factor == 1, func(s script) {
			s.Adjust = func(config *weensydb.Config) { config.Memory = 256 << 20 }
			s.Net.SetWindow(32 << 10) // as the kernel does for a channel
			s.Start(3)
			for _, m := range s.Members {
				m.Host.Throttle(factor*slowRate, 0)
			}
			s.Leader().Host.Throttle(2*factor*slowRate, 0)
			c := s.newCrowd(textSetters(s.Members...)...)
			c.value = strings.Repeat(c.value, factor)
			c.recovery = recovery
			c.wantGoodput(slowCapacity, s.Follower())
		})
	}
	runSlowScript(t, "disks through a follower", false, func(s script) {
		s.Start(3)
		s.slowDisks()
		s.newCrowd(textSetters(s.Follower())...).wantGoodput(slowCapacity, s.Follower())
	})
	runSlowScript(t, "shards", false, func(s script) {
		s.StartSharded(2, 1)
		s.slowDisks()
		c := s.newCrowd(textSetters(s.LeaderOf(0))...)
		c.key = func(n int) string { return s.KeyOn(1, fmt.Sprint("crowd", n, "-")) }
		c.wantGoodput(slowCapacity, s.LeaderOf(1))
	})
	// The waiters take more memory than the leader has for a channel, so it refuses windows.
	runSlowScript(t, "large values", false, func(s script) {
		s.Adjust = func(config *weensydb.Config) { config.Memory = 128 << 20 }
		s.Start(3)
		for _, m := range s.Members {
			m.SetDiskRate(10 * slowRate)
		}
		c := s.newCrowd(textSetters(s.Follower())...)
		c.value = strings.Repeat(c.value, 10)
		c.wantGoodput(slowCapacity, s.Follower())
	})
	runSlowScript(t, "RPC", false, func(s script) {
		s.Start(3)
		s.slowDisks()
		s.newCrowd(s.rpcSetters(s.Members...)...).wantGoodput(slowCapacity, s.Leader())
	})
	runScript(t, "Go client", func(s script) {
		m := s.slowSingle()
		s.newCrowd(s.goSetter(m)).wantGoodput(slowCapacity, m)
	})
	// A few overdue calls must not start a limit that makes all later ones overdue too.
	runScript(t, "Go client with a high latency", func(s script) {
		m := s.Add()
		m.StartSingle()
		c := s.newCrowd(s.goSetter(m))
		c.value = "v" // A new segment of the log takes further fsyncs, which would exceed the timeout with any client.
		m.SetExactSyncTime(1500 * time.Millisecond)
		c.send(20, 2)
		m.SetExactSyncTime(350 * time.Millisecond)
		c.send(20, 5)
		recovered := time.Now()
		c.send(20, 10)
		c.running.Wait()
		if _, last := c.results(); last.After(recovered) {
			s.t.Errorf("a set has failed %v after the recovery", last.Sub(recovered))
		}
	})
	runScript(t, "rising latency", func(s script) {
		m := s.Add()
		m.StartSingle()
		c := s.newCrowd(textSetters(m)...)
		c.timeout = 5 * time.Second
		c.send(20, 1)
		m.SetExactSyncTime(600 * time.Millisecond)
		c.send(20, 15)
		c.running.Wait()
		if _, last := c.results(); !last.IsZero() {
			s.t.Error("a set has timed out")
		}
	})
	runScript(t, "reads between nodes", func(s script) {
		s.Start(3)
		s.fill(s.Leader(), "item", 1, 10_000)
		s.Leader().Host.Throttle(slowRate, 0)
		if s.newCrowd(textGetter(s.Follower(), "item0")).overload(slowCapacity) < 0.5 {
			s.t.Error("want at least half of the capacity")
		}
	})
	runSlowScript(t, "one key on three nodes", false, func(s script) {
		s.Start(3)
		s.slowDisks()
		c := s.newCrowd(textSetters(s.Members...)...)
		c.key = func(int) string { return "hot" }
		c.wantGoodput(slowCapacity, s.Leader())
	})
	runSlowScript(t, "one key", false, func(s script) {
		m := s.slowSingle()
		c := s.newCrowd(textSetters(m)...)
		c.key = func(int) string { return "hot" }
		c.wantGoodput(slowCapacity, m)
	})
}
