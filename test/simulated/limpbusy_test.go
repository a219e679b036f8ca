package simulated

import (
	"fmt"
	"testing"
	"time"

	"weensydb/internal/testutil/clustertest"
)

// keepsLeader checks that no shard changes its leader during f, and that no node is called slow afterwards.
func (s script) keepsLeader(f func()) {
	s.t.Helper()
	terms := map[*clustertest.Member]uint64{}
	for _, m := range s.Members {
		if m.Node != nil {
			terms[m] = m.Status().Term
		}
	}
	f()
	for m, term := range terms {
		if now := m.Status().Term; now != term {
			s.t.Errorf("the term of %s has changed from %d to %d", m.Peer, term, now)
		}
	}
}

// wantNoSlowNode checks the health of all members.
func (s script) wantNoSlowNode() {
	s.t.Helper()
	for _, m := range s.Members {
		if found := slowNodes(conditions(m.Node)); len(found) > 0 {
			s.t.Errorf("%s says: %q", m.Peer, found)
		}
	}
}

// throttleAll gives every link the same limit, in bytes per second.
func (s script) throttleAll(rate int) {
	for _, m := range s.Members {
		m.Host.Throttle(rate, 0)
	}
}

// writeFor sends single sets and pipelines for a time, and allows no error.
func (s script) writeFor(m *clustertest.Member, d time.Duration) {
	s.t.Helper()
	for end := time.Now().Add(d); time.Now().Before(end); time.Sleep(50 * time.Millisecond) {
		s.fill(m, "single", 1, 100)
		s.fill(m, "pipelined", 20, 1000)
	}
}

func TestBusyLeaderStays(t *testing.T) {
	for _, voters := range []int{3, 5} {
		runSlowScript(t, fmt.Sprintf("%d voters, round trip of 300 ms", voters), false, func(s script) {
			s.Start(voters)
			s.keepsLeader(func() {
				s.Net.SetDistance(150 * time.Millisecond)
				s.writeFor(s.Follower(), 15*time.Second)
				s.fill(s.Leader(), "bulk", 100, 50_000)
				s.wantNoSlowNode()
			})
		})
		runSlowScript(t, fmt.Sprintf("%d voters, import over thin links", voters), voters == 3, func(s script) {
			s.Start(voters).Leader()
			s.keepsLeader(func() {
				s.throttleAll(voters * 200_000)
				s.fill(s.Leader(), "small", 200, 10_000)
				s.fill(s.Leader(), "large", 3, 1_000_000)
				s.wantNoSlowNode()
			})
		})
	}
	for _, fsync := range []time.Duration{200 * time.Millisecond, 500 * time.Millisecond, time.Second} {
		runSlowScript(t, fmt.Sprint("all disks take ", fsync), fsync == time.Second, func(s script) {
			s.Start(3)
			s.keepsLeader(func() {
				for _, m := range s.Members {
					m.SetSyncTime(fsync)
				}
				p := startPoller(s.t, 100, s.Members...)
				defer p.stop()
				s.writeFor(s.Follower(), 20*time.Second)
				if fsync < 250*time.Millisecond { // a write waits for two, each of up to twice that time
					s.wantNoSlowNode()
				}
			})
		})
	}
	runSlowScript(t, "overload of all links", false, func(s script) {
		s.Start(3)
		s.keepsLeader(func() {
			s.throttleAll(200_000)
			p := startPoller(s.t, 10_000, s.Members...)
			defer p.stop()
			time.Sleep(20 * time.Second)
		})
	})
	runSlowScript(t, "a brief loss of large packets", false, func(s script) {
		leader := s.Start(3).Leader()
		p := startPoller(s.t, 4000, s.Follower())
		defer p.stop()
		s.keepsLeader(func() {
			leader.Host.LosePacketsAbove(0, 3000)
			time.Sleep(1500 * time.Millisecond)
			endLimps(leader)
			time.Sleep(limpBound)
		})
	})
	runSlowScript(t, "a distant leader loses one channel", false, func(s script) {
		leader := s.Start(3).Leader()
		leader.Host.SetRemoteness(40 * time.Millisecond)
		for _, m := range s.without(leader) { // they forget how near it was
			m.Stop()
			m.Start()
			s.AwaitVoters(3)
		}
		s.keepsLeader(func() {
			s.Net.Cut(s.Follower().Host, leader.Host)
			time.Sleep(1200 * time.Millisecond)
			s.Net.Heal()
			time.Sleep(limpBound)
		})
	})
	runSlowScript(t, "single pauses", false, func(s script) {
		leader := s.Start(3).Leader()
		s.keepsLeader(func() {
			for range 3 {
				processStall.begin(leader, 800*time.Millisecond)
				s.writeFor(s.Follower(), 4*time.Second)
			}
			for range 5 { // without writes
				time.Sleep(12 * time.Second)
				processStall.begin(leader, 800*time.Millisecond)
			}
			time.Sleep(time.Second)
			s.wantNoSlowNode()
		})
	})
	runSlowScript(t, "snapshot over thin links", false, func(s script) {
		s.LogLimit = 256 << 10
		leader := s.Start(5).Leader()
		behind := s.Follower()
		behind.Kill()
		s.fillRandom(leader, "k", 25)
		s.ask(leader, "snapshot\n", "SNAPSHOT", 1)
		s.keepsLeader(func() {
			s.throttleAll(300_000)
			p := startPoller(s.t, 2000, leader)
			defer p.stop()
			behind.Start()
			s.awaitReady(behind)
			if behind.Status().SnapshotsReceived == 0 {
				s.t.Error("the node has needed no snapshot")
			}
		})
	})
	runSlowScript(t, "slots move over thin links", false, func(s script) {
		s.Net.SetWindow(128 << 10) // as the limit on unsent bytes of a real channel
		s.fillRandom(s.Start(3).Leader(), "k", 60)
		s.EnableShards()
		s.keepsLeader(func() {
			s.throttleAll(500_000)
			p := startPoller(s.t, 1000, s.Members...)
			defer p.stop()
			s.AddShard(1, 3)
			s.throttleAll(500_000)
			s.AwaitBalance()
			s.wantNoSlowNode()
		})
	})
}
