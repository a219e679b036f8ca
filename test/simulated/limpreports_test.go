package simulated

import (
	"testing"
	"time"

	"weensydb/internal/backend/health"
	"weensydb/internal/testutil"
	"weensydb/internal/testutil/clustertest"
)

func TestReadinessWithShards(t *testing.T) {
	cut := func(s script, members ...*clustertest.Member) {
		for _, m := range members {
			for _, other := range s.Members[3:] {
				s.Net.Cut(m.Host, other.Host)
				s.Net.Cut(other.Host, m.Host)
			}
		}
	}
	// wantUnfit watches shard 0. A node that should be unfit has some time to notice its fault.
	wantUnfit := func(s script, unfit *clustertest.Member, reason string) {
		s.t.Helper()
		for began := time.Now(); time.Since(began) < limpBound; time.Sleep(50 * time.Millisecond) {
			for _, m := range s.Members[:3] {
				if m != unfit && m.Unfit() != "" {
					s.t.Fatalf("%s is unfit: %s", m.Peer, m.Unfit())
				}
			}
		}
		if unfit != nil && (unfit.Unfit() != reason || !unfit.Status().Ready) {
			s.t.Fatalf("the node is unfit for the reason %q, want %q; its status is %+v", unfit.Unfit(), reason, unfit.Status())
		}
	}
	runScript(t, "one node is cut off", func(s script) {
		lonely := s.StartSharded(2, 3).FollowerOf(0)
		cut(s, lonely)
		wantUnfit(s, lonely, "cannot reach the leader of shard 1")
		s.Net.Heal()
		s.wantHealthy()
	})
	runSlowScript(t, "nobody reaches the shard", false, func(s script) {
		s.StartSharded(2, 3)
		cut(s, s.Members[:3]...)
		wantUnfit(s, nil, "")
	})
	runSlowScript(t, "two different faults", false, func(s script) {
		followers := s.without(s.StartSharded(2, 3).LeaderOf(0))
		cut(s, followers[0])
		followers[1].Host.Starve(400 * time.Millisecond)
		time.Sleep(5 * time.Second)
		wantUnfit(s, nil, "")
	})
}

func TestSlowLinkIsNoClockSkew(t *testing.T) {
	testutil.SoakOnly(t) // see TestClockScripts
	runScript(t, "one direction", func(s script) {
		s.ElectionTimeout = 3 * time.Second
		slow := s.Start(3).Follower()
		slow.Host.SetBandwidth(20_000)
		p := startPoller(s.t, 1100, slow) // its reports wait behind the requests
		defer p.stop()
		for range 40 {
			time.Sleep(500 * time.Millisecond)
			for _, m := range s.Members {
				if skew := m.Status().SkewMillis; hasCondition(conditions(m.Node), health.ClockSkew) || max(skew, -skew) > 1 {
					s.t.Fatalf("%s finds a skew of %d ms: %+v", m.Peer, skew, conditions(m.Node))
				}
			}
		}
	})
	runScript(t, "a real skew", func(s script) {
		s.Net.SetDistance(150 * time.Millisecond)
		s.Start(3)
		for _, skew := range []time.Duration{time.Second, -time.Second} {
			wrong := s.Follower()
			wrong.SetSkew(skew)
			testutil.Eventually(s.t, "the skew is reported", func() bool { return hasCondition(conditions(s.Leader().Node), health.ClockSkew) })
			wrong.SetSkew(0)
			s.wantHealthy()
		}
	})
}
