package simulated

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"weensydb/internal/backend/health"
	"weensydb/internal/cluster/admin"
	"weensydb/internal/cluster/group"
	"weensydb/internal/testutil"
	"weensydb/internal/testutil/clustertest"
)

// limpBound is how long after a leader has begun to limp the clients of the other nodes may still fail.
const limpBound = 10 * time.Second

func (s script) without(m *clustertest.Member) []*clustertest.Member {
	return slices.DeleteFunc(slices.Clone(s.Members), func(other *clustertest.Member) bool { return other == m })
}

// wantRecovery lets a leader limp, and checks that the clients of some nodes, by default all others, are served again.
func (s script) wantRecovery(slow *clustertest.Member, l limp, used ...*clustertest.Member) {
	s.t.Helper()
	if len(used) == 0 {
		used = s.without(slow)
	}
	p := startPoller(s.t, l.size, used...)
	defer p.stop()
	time.Sleep(time.Second)
	began := time.Now()
	l.inject(slow)
	time.Sleep(limpBound + 5*time.Second)
	outage := p.lastFailure(began)
	if outage == 0 || outage > limpBound {
		s.t.Fatalf("sets failed until %v after the fault, want a time within %v", outage, limpBound)
	}
	s.t.Logf("served again after %v", outage)
}

// wantBlame checks that the other nodes are ready, and name the slow one and the cause.
func (s script) wantBlame(slow *clustertest.Member, cause group.Bottleneck) {
	s.t.Helper()
	for _, m := range s.without(slow) {
		if found := conditions(m.Node); !blames(found, slow, cause) || hasCondition(found, health.ClockSkew) {
			s.t.Errorf("%s is slow (%s), but the health of %s is %+v", slow.Peer, cause, m.Peer, found)
		}
		if reason := m.Unfit(); reason != "" {
			s.t.Errorf("the healthy node %s is not ready: %s", m.Peer, reason)
		}
	}
	status := s.LeaderOf(slow.Shard).Survey(s.t.Context())
	for _, n := range status.Nodes {
		if n.Address == slow.Peer && n.Slow != cause || n.Address != slow.Peer && n.Slow != "" {
			s.t.Errorf("%s is slow (%s), but the status has %+v", slow.Peer, cause, n)
		}
	}
	if !strings.Contains(strings.Join(status.Warnings, "\n"), health.Slowness(string(cause))) {
		s.t.Errorf("the status warns of %q", status.Warnings)
	}
}

// wantHealthy waits until no member has a condition.
func (s script) wantHealthy() {
	s.t.Helper()
	testutil.Retry(s.t, func() error {
		for _, m := range s.Members {
			if found := conditions(m.Node); len(found) > 0 || m.Unfit() != "" {
				return fmt.Errorf("%s has the conditions %+v, and is unfit for the reason %q", m.Peer, found, m.Unfit())
			}
		}
		return nil
	})
}

func TestSlowLeaderHandsOver(t *testing.T) {
	for i, l := range limps {
		sample := slices.Contains([]string{"fsync of 1 s", "large packets lost", "starved"}, l.name)
		runSlowScript(t, "three voters, "+l.name, sample, func(s script) {
			s.LeaseReads = i%2 == 0
			slow := s.Start(3).Leader()
			s.wantRecovery(slow, l)
			s.wantBlame(slow, l.cause)
		})
	}
	for _, name := range []string{"fsync of 1 s", "200 kbit", "large packets lost"} {
		l := limpNamed(name)
		runSlowScript(t, "five voters, "+name, false, func(s script) {
			slow := s.Start(5).Leader()
			s.wantRecovery(slow, l)
			s.wantBlame(slow, l.cause)
		})
		for shard := range 2 {
			runSlowScript(t, fmt.Sprintf("shard %d, %s", shard, name), false, func(s script) {
				slow := s.StartSharded(2, 3).LeaderOf(shard)
				s.wantRecovery(slow, l)
				s.wantBlame(slow, l.cause)
			})
		}
	}
	for _, name := range []string{"thin downlink", "large packets to it lost"} {
		l := limpNamed(name)
		runSlowScript(t, "clients at one follower, "+name, false, func(s script) {
			slow := s.Start(5).Leader()
			s.wantRecovery(slow, l, s.Follower())
			s.wantBlame(slow, l.cause)
		})
		runSlowScript(t, "clients at another shard, "+name, false, func(s script) {
			slow := s.StartSharded(2, 3).LeaderOf(1)
			doubled := l
			doubled.size *= 2 // the shard gets half of the sets
			s.wantRecovery(slow, doubled, s.FollowerOf(0))
		})
	}
	for _, name := range []string{"fsync of 2 s", "large packets lost"} {
		runSlowScript(t, "beside a mildly slow follower, "+name, false, func(s script) {
			slow := s.Start(3).Leader()
			s.Follower().SetExactSyncTime(200 * time.Millisecond)
			p := startPoller(s.t, 100, slow)
			testutil.Eventually(s.t, "the follower is slow", func() bool { return len(slowNodes(conditions(slow.Node))) == 1 })
			p.stop()
			s.wantRecovery(slow, limpNamed(name))
		})
	}
	runSlowScript(t, "a distant leader", false, func(s script) {
		s.Net.SetDistance(10 * time.Millisecond)
		s.wantRecovery(s.Start(3).Leader(), limpNamed("2 Mbit"))
	})
	runSlowScript(t, "the followers' probes take long", false, func(s script) {
		slow := s.Start(3).Leader()
		s.Net.SetDistance(20 * time.Millisecond)
		for _, m := range s.without(slow) {
			m.Host.Throttle(1_200_000, 1_200_000)
		}
		s.wantRecovery(slow, limpNamed("large packets to it lost"))
	})
	runSlowScript(t, "both others rest", false, func(s script) {
		s.Start(3)
		for range 3 {
			slow := s.Leader()
			s.wantRecovery(slow, limpNamed("large packets lost"))
			endLimps(slow)
			s.AwaitVoters(3)
			time.Sleep(10 * time.Second)
		}
	})
}

func TestFormerLeaderRests(t *testing.T) {
	testutil.SoakOnly(t) // see TestSlowLeaderHandsOver
	runScript(t, "it is no successor", func(s script) {
		slow := s.Start(3).Leader()
		s.wantRecovery(slow, limpNamed("thin uplink"))
		endLimps(slow)
		s.AwaitVoters(3)
		for range 4 {
			time.Sleep(3 * time.Second)
			next, err := s.Leader().Admin().Transfer(s.t.Context(), 0)
			if err != nil || next == slow.Status().ID {
				s.t.Fatalf("a transfer chose node %d, and node %d rests: %v", next, slow.Status().ID, err)
			}
		}
		s.lead(slow) // an operator may still choose it
		s.wantHealthy()
	})
	runScript(t, "the warning ends", func(s script) {
		slow := s.Start(3).Leader()
		s.wantRecovery(slow, limpNamed("thin uplink"))
		endLimps(slow)
		time.Sleep(280 * time.Second)
		s.wantBlame(slow, group.SlowNetwork)
		if found := conditions(slow.Node); hasCondition(found, health.NoFaultTolerance) || !slow.Status().Recovered {
			s.t.Errorf("a node without symptoms does not count towards fault tolerance: %+v", found)
		}
		s.wantHealthy()
	})
}

func TestSlowFollower(t *testing.T) {
	testutil.SoakOnly(t) // see TestStutteringFollowerIsNamed
	hung := limp{"hung disk", group.SlowDisk, 100, func(m *clustertest.Member) { m.SetExactSyncTime(20 * time.Second) }}
	for _, l := range []limp{hung, limpNamed("200 kbit"), limpNamed("large packets lost"), limpNamed("starved")} {
		runScript(t, l.name, func(s script) {
			slow := s.Start(3).Follower()
			began := time.Now()
			p := startPoller(s.t, l.size, s.without(slow)...)
			defer p.stop()
			time.Sleep(time.Second)
			s.keepsLeader(func() {
				l.inject(slow)
				time.Sleep(limpBound)
			})
			s.wantBlame(slow, l.cause)
			if found := conditions(s.Leader().Node); !hasCondition(found, health.NoFaultTolerance) {
				s.t.Errorf("the slow node counts towards fault tolerance: %+v", found)
			}
			if serves := l.cause == group.SlowDisk; serves != (slow.Unfit() == "") {
				s.t.Errorf("the slow node is unfit for the reason %q", slow.Unfit())
			}
			if outage := p.lastFailure(began); outage > 0 {
				s.t.Errorf("a set at a healthy node failed after %v", outage)
			}
			endLimps(slow)
			slow.SetSyncTime(clustertest.UsualSyncTime)
			s.wantHealthy()
		})
	}
	runScript(t, "both disks hang", func(s script) {
		leader := s.Start(3).Leader()
		p := startPoller(s.t, 100, leader)
		defer p.stop()
		s.keepsLeader(func() {
			for _, m := range s.without(leader) {
				hung.inject(m)
			}
			time.Sleep(limpBound)
		})
		found := slowNodes(conditions(leader.Node))
		if len(found) != 2 || strings.Contains(strings.Join(found, ""), leader.Peer) {
			s.t.Errorf("the disks of both followers hang, but health says %q", found)
		}
	})
	runScript(t, "the other one is down", func(s script) {
		leader := s.Start(3).Leader()
		s.Follower().Kill()
		p := startPoller(s.t, 4000, leader)
		defer p.stop()
		s.Follower().Host.LosePacketsAbove(0, 3000)
		time.Sleep(limpBound)
		if found := slowNodes(conditions(leader.Node)); len(found) != 1 || !strings.Contains(found[0], "and its followers") {
			s.t.Errorf("the leader cannot know whose link is bad, but says %q", found)
		}
	})
	runScript(t, "rare writes", func(s script) {
		slow := s.Start(3).Follower()
		slow.SetExactSyncTime(time.Second)
		for range 10 {
			s.fill(s.Leader(), "k", 1, 10)
			time.Sleep(3 * time.Second)
		}
		s.wantBlame(slow, group.SlowDisk)
	})
}

func TestSlowNodeBecomesVoter(t *testing.T) {
	testutil.SoakOnly(t) // see TestSlowLeaderHandsOver
	runScript(t, "slow disk", func(s script) {
		slow := s.Start(3).Follower()
		slow.Kill()
		p := startPoller(s.t, 100, s.without(slow)...)
		defer p.stop()
		slow.ReplaceDisk()
		slow.SetExactSyncTime(600 * time.Millisecond)
		slow.Join = []string{s.Leader().Peer}
		slow.Start()
		s.AwaitVoters(3)
	})
	runScript(t, "distant learners", func(s script) {
		s.Net.SetDistance(200 * time.Millisecond)
		p := startPoller(s.t, 100, s.Start(1).Leader())
		defer p.stop()
		s.Add().Start()
		s.Add().Start()
		testutil.Eventually(s.t, "the learners vote", func() bool { return s.Members[2].Status().Voter })
	})
	runScript(t, "not if it falls behind", func(s script) {
		slow := s.Start(3).Follower()
		slow.Kill()
		p := startPoller(s.t, 4000, s.without(slow)...)
		defer p.stop()
		time.Sleep(5 * time.Second)
		slow.Host.Throttle(0, 40_000)
		slow.Start()
		time.Sleep(20 * time.Second)
		if reason := slow.NotReady(); reason != "catching up" {
			s.t.Errorf("a node that receives half of the writes is not ready for the reason %q", reason)
		}
	})
}

func TestRemediesForSlowLeader(t *testing.T) {
	testutil.SoakOnly(t) // see TestSlowLeaderHandsOver
	for _, name := range []string{"fsync of 2 s", "200 kbit", "large packets lost"} {
		l := limpNamed(name)
		start := func(s script) (slow *clustertest.Member, p *poller) {
			slow = s.Start(3).Leader()
			p = startPoller(s.t, l.size, s.Members...)
			l.inject(slow)
			time.Sleep(time.Second)
			return slow, p
		}
		for i := range 2 {
			runScript(t, fmt.Sprintf("transfer to follower %d, %s", i, name), func(s script) {
				slow, p := start(s)
				defer p.stop()
				next := s.without(slow)[i]
				ctx, cancel := context.WithTimeout(s.t.Context(), limpBound)
				defer cancel()
				leader, err := next.Admin().Transfer(ctx, next.Status().ID)
				if err != nil || leader != next.Status().ID {
					s.t.Fatalf("node %d leads: %v", leader, err)
				}
			})
		}
		runScript(t, "SIGTERM, "+name, func(s script) {
			slow, p := start(s)
			defer p.stop()
			s.wantQuickSuccessor(slow)
		})
	}
	// The leader cannot compare itself with the others, as with peers that report no vitals.
	startUnmeasured := func(s script) (slow *clustertest.Member) {
		slow = s.Start(3).Leader()
		startPoller(s.t, 4000, slow)
		for _, m := range s.Members {
			m.Host.LosePacketsAbove(3000, 0)
		}
		time.Sleep(time.Second)
		return slow
	}
	runScript(t, "SIGTERM without a comparison", func(s script) { s.wantQuickSuccessor(startUnmeasured(s)) })
	runScript(t, "transfer without a comparison", func(s script) {
		slow := startUnmeasured(s)
		ctx, cancel := context.WithTimeout(s.t.Context(), limpBound)
		defer cancel()
		if leader, err := slow.Admin().Transfer(ctx, 0); err != nil || leader == slow.Status().ID {
			s.t.Fatalf("node %d leads: %v", leader, err)
		}
	})
}

// wantQuickSuccessor stops a leader as SIGTERM would.
func (s script) wantQuickSuccessor(slow *clustertest.Member) {
	s.t.Helper()
	began, stopped := time.Now(), make(chan error)
	go func() { stopped <- slow.Close() }()
	testutil.Eventually(s.t, "another node leads", func() bool {
		return slices.ContainsFunc(s.without(slow), func(m *clustertest.Member) bool { return m.Status().Role == admin.Leader })
	})
	if took := time.Since(began); took > limpBound {
		s.t.Errorf("the election came %v after the signal", took)
	}
	must(s.t, <-stopped)
	slow.Node = nil
}
