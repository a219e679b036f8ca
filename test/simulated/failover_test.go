package simulated

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"weensydb/internal/testutil"
	"weensydb/internal/testutil/clustertest"
)

// wantFailover fails the leader of the last shard. A stock client of shard 0 must wait at most limit, and
// the first candidate must win.
func (s script) wantFailover(limit time.Duration, fail func(leader *clustertest.Member)) {
	s.t.Helper()
	shard, key := s.Members[len(s.Members)-1].Shard, "key"
	if shard > 0 {
		key = s.KeyOn(shard, key)
	}
	time.Sleep(2 * time.Second) // a node that has just started assumes a promise
	leader, m := s.LeaderOf(shard), s.FollowerOf(0)
	term := leader.Status().Term
	s.ask(m, setRequest(key, "1"), "STORED", 1)
	fail(leader)
	s.within(limit, "the failover", func() { s.ask(m, "incr "+key+" 1\n", "2\r\n", 1) })
	if got := s.LeaderOf(shard).Status().Term; got != term+1 {
		s.t.Errorf("the term went from %d to %d", term, got)
	}
	leader.Start()
	s.AwaitVoters(len(s.Members))
}

func TestFailoverTime(t *testing.T) {
	t.Parallel()
	const ms = time.Millisecond
	kill, powerOff := (*clustertest.Member).Kill, (*clustertest.Member).PowerOff
	for _, c := range []struct {
		name           string
		voters, shards int
		leases         bool
		roundTrip      time.Duration
		fail           func(*clustertest.Member)
		limit          time.Duration
		sample         bool
	}{
		{name: "a kill", voters: 3, fail: kill, limit: 100 * ms, sample: true},
		{name: "five voters", voters: 5, fail: kill, limit: 150 * ms},
		{name: "another shard", voters: 3, shards: 2, fail: kill, limit: 100 * ms},
		{name: "leases", voters: 3, leases: true, fail: kill, limit: 600 * ms, sample: true},
		{name: "silence", voters: 3, fail: powerOff, limit: 1150 * ms},
		{name: "silence with leases", voters: 3, leases: true, fail: powerOff, limit: 1150 * ms, sample: true},
		{name: "silence of another shard", voters: 3, shards: 2, fail: powerOff, limit: 1150 * ms},
		{name: "a round trip of 300 ms", voters: 3, roundTrip: 300 * ms, fail: kill, limit: 6 * 300 * ms},
		{name: "distant silence", voters: 5, roundTrip: 300 * ms, fail: powerOff, limit: time.Second + 6*300*ms},
	} {
		runSlowScript(t, c.name, c.sample, func(s script) {
			s.LeaseReads = c.leases
			if c.shards > 0 {
				s.StartSharded(c.shards, c.voters)
			} else {
				s.Start(c.voters)
			}
			s.Net.SetDistance(c.roundTrip / 2)
			for range testutil.Pick(1, 3) {
				s.wantFailover(c.limit, c.fail)
			}
		})
	}
	runScript(t, "the node with the shorter log notices last", func(s script) {
		leader := s.Start(3).Leader()
		first, second := s.without(leader)[0], s.without(leader)[1]
		time.Sleep(2 * time.Second)
		s.Net.Cut(leader.Host, second.Host)
		s.ask(leader, setRequest("key", "1"), "STORED", 1)
		leader.Kill()
		testutil.Eventually(s.t, "its timeout ends", func() bool { return second.Status().Leader != 1 })
		s.within(100*ms, "the election", func() { s.wantValue(first, "key", "1") })
	})
}

func TestNoNeedlessElection(t *testing.T) {
	testutil.SoakOnly(t) // see TestBusyLeaderStays
	t.Parallel()
	for name, disturb := range map[string]func(s script, follower *clustertest.Member){
		"a follower's handshakes are reset too": func(_ script, follower *clustertest.Member) {
			for range 2000 {
				follower.Host.Reset(1)
				time.Sleep(100 * time.Microsecond)
			}
		},
		"a distant follower's connections are reset": func(s script, follower *clustertest.Member) {
			s.Net.SetDistance(150 * time.Millisecond)
			follower.Host.Reset(1)
			time.Sleep(200 * time.Millisecond)
			follower.Host.Reset(1)
		},
		"a follower is killed": func(_ script, follower *clustertest.Member) {
			follower.Kill()
			time.Sleep(200 * time.Millisecond)
			follower.Start()
		},
	} {
		runScript(t, name, func(s script) {
			s.LeaseReads = true
			leader, follower := s.Start(3).Leader(), s.Follower()
			term := leader.Status().Term
			for i := range 3 {
				disturb(s, follower)
				s.ask(leader, setRequest("key", fmt.Sprint(i)), "STORED", 1)
				s.wantValue(follower, "key", fmt.Sprint(i))
				time.Sleep(2 * time.Second)
			}
			if got := s.Leader().Status().Term; got != term {
				s.t.Errorf("the term went from %d to %d", term, got)
			}
		})
	}
	// Repeated resets would count as a bad link, from which a leader hands over.
	runScript(t, "the leader's connections are reset once", func(s script) {
		leader := s.Start(3).Leader()
		s.Net.SetDistance(20 * time.Millisecond)
		time.Sleep(time.Second)
		leader.Host.Reset(1)
		time.Sleep(5 * time.Second)
		for _, m := range s.Members {
			if changes := m.Status().LeaderChanges; changes != 1 {
				s.t.Errorf("the node at %s has found a leader %d times", m.Peer, changes)
			}
		}
	})
}

// startSlowly starts a stopped member, whose load takes d. The returned function waits for the end of the start.
func (s script) startSlowly(m *clustertest.Member, d time.Duration) (wait func()) {
	m.SetLoadTime(d)
	process := m.Launch(s.Key)
	return func() {
		var err error
		m.Node, err = process.Wait()
		must(s.t, err)
	}
}

func TestLoadingLeader(t *testing.T) {
	testutil.SoakOnly(t) // see TestFailoverTime
	t.Parallel()
	// In each script, the first of three nodes has the only available copy of a write.
	start := func(s script) (longest, behind *clustertest.Member) {
		longest = s.Start(3).Leader()
		others := s.without(longest)
		s.Net.Isolate(others[0].Host)
		s.ask(longest, setRequest("key", "v"), "STORED", 1)
		longest.PowerOff()
		others[1].PowerOff()
		s.Net.Heal()
		return longest, others[0]
	}
	runScript(t, "it hands over to the loaded node", func(s script) {
		longest, behind := start(s)
		defer s.startSlowly(longest, time.Minute)()
		s.within(3*time.Second, "the outage", func() { s.wantValue(behind, "key", "v") })
		s.ask(behind, setRequest("key", "w"), "STORED", 1)
	})
	runScript(t, "the first node to load serves", func(s script) {
		longest, behind := start(s)
		behind.Kill()
		defer s.startSlowly(longest, time.Minute)()
		s.startSlowly(behind, 10*time.Second)()
		s.within(time.Second, "the handover", func() { s.wantValue(behind, "key", "v") })
	})
	runScript(t, "it serves when it has loaded", func(s script) {
		longest, behind := start(s)
		behind.Kill()
		defer s.startSlowly(behind, time.Minute)()
		s.startSlowly(longest, 10*time.Second)()
		s.within(100*time.Millisecond, "the first read", func() { s.wantValue(longest, "key", "v") })
	})
	runScript(t, "reports say so", func(s script) {
		voters := s.Start(3).Members
		learner := s.Add()
		learner.Start()
		s.awaitReady(learner)
		for _, m := range voters {
			m.Kill()
			defer s.startSlowly(m, 30*time.Second)()
		}
		time.Sleep(10 * time.Second)
		const want = "leader is loading its data"
		s.ask(learner, "stats health\n", want, 1)
		s.ask(learner, "get key\n", "END", 0)
		status, err := voters[0].Admin().Status(s.t.Context())
		must(s.t, err)
		for _, report := range []string{learner.NotReady(), strings.Join(status.Warnings, "\n")} {
			if !strings.Contains(report, want) {
				s.t.Errorf("got %q, want %q", report, want)
			}
		}
	})
}
