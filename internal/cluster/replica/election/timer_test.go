package election

import (
	"testing"
	"time"

	"go.etcd.io/raft/v3"

	"weensydb/internal/cluster/group"
)

const (
	timeout = time.Second
	ms      = time.Millisecond
)

// follow returns the Timer and the State of one of five voters that has heard node 2, the leader, at time 0.
func follow(id uint64, s State) (*Timer, State) {
	s.Leader, s.Members = 2, &group.Membership{Voters: []uint64{1, 2, 3, 4, 5}}
	timer := NewTimer(id, timeout, 1)
	timer.HearLeader(s, s.Leader)
	return timer, s
}

func TestFollowersCampaignInTurn(t *testing.T) {
	for name, c := range map[string]struct {
		id    uint64
		state State
		delay time.Duration
	}{
		"first":                  {1, State{}, 10 * ms},
		"the leader has no turn": {3, State{}, 50 * ms},
		"last":                   {5, State{}, 130 * ms},
		"distant":                {3, State{Cost: 100 * ms}, 150 * ms},
		"the cost is limited":    {3, State{Cost: time.Minute}, 550 * ms},
		"impaired":               {1, State{Impaired: true}, timeout + 10*ms},
	} {
		timer, _ := follow(c.id, c.state)
		if got := timer.Deadline() - timeout; got != c.delay {
			t.Errorf("%s: it campaigns %v after the timeout, want %v", name, got, c.delay)
		}
	}
}

func TestSilentLeader(t *testing.T) {
	timer, s := follow(1, State{})
	want := func(now time.Duration, eligible bool, want Decision) {
		t.Helper()
		s.Now = now
		if got := timer.Advance(s, eligible); got != want {
			t.Fatalf("at %v: got %+v, want %+v", now, got, want)
		}
	}
	want(timeout-1, true, Decision{Deadline: timeout})
	want(timeout, true, Decision{ForgetLeader: true, Deadline: timeout + 10*ms})
	s.Leader = raft.None
	want(2*timeout, false, Decision{Deadline: Never})
	d := timer.Advance(s, true)
	if retry := d.Deadline - s.Now; !d.Campaign || retry < timeout/4 || retry >= timeout/2 {
		t.Errorf("got %+v at %v, want a campaign that is repeated within half a timeout", d, s.Now)
	}
}

func TestExpiryKeepsTheTurn(t *testing.T) {
	timer, s := follow(3, State{})
	s.Now = 200 * ms
	timer.ExpireAt(s.Now)
	if got := timer.Advance(s, true); got != (Decision{ForgetLeader: true, Deadline: 250 * ms}) {
		t.Errorf("got %+v", got)
	}
}

func TestLateTickExtendsTheTimeout(t *testing.T) {
	for _, c := range []struct{ now, late, end time.Duration }{
		{500 * ms, 100 * ms, timeout},
		{500 * ms, 300 * ms, 1300 * ms},
		{5000 * ms, 5500 * ms, 6000 * ms}, // never more than a whole timeout from now
	} {
		timer, s := follow(1, State{})
		s.Now = c.now
		timer.Tick(s, c.late)
		if got := timer.Advance(s, true); got != (Decision{Deadline: c.end}) {
			t.Errorf("a tick is %v late: got %+v, want a timeout at %v", c.late, got, c.end)
		}
	}
}

func TestLeaderlessCountsTicks(t *testing.T) {
	timer := NewTimer(1, timeout, 1)
	for i, c := range []struct {
		leader uint64
		want   int
	}{{0, 1}, {0, 2}, {2, 0}, {0, 1}} {
		timer.Tick(State{Leader: c.leader}, 0)
		if got := timer.Leaderless(); got != c.want {
			t.Errorf("tick %d: got %d, want %d", i, got, c.want)
		}
	}
}

func TestOnlySoleVoterCampaignsAtOnce(t *testing.T) {
	for _, outgoing := range [][]uint64{nil, {1, 2, 3}} {
		timer, s := NewTimer(1, timeout, 1), State{Members: &group.Membership{Voters: []uint64{1}, Outgoing: outgoing}}
		timer.Postpone(s)
		if got := timer.Advance(s, true); got.Campaign != (outgoing == nil) {
			t.Errorf("with the outgoing voters %v: got %+v", outgoing, got)
		}
	}
}

func TestRandomDelays(t *testing.T) {
	for name, c := range map[string]struct {
		event    func(*Timer)
		earliest time.Duration
	}{
		"no leader": {func(timer *Timer) { timer.Postpone(State{}) }, timeout},
		"candidate": {func(timer *Timer) { timer.BeginCandidacy(0) }, timeout / 2},
		"split vote": {func(timer *Timer) {
			timer.BeginCandidacy(0)
			timer.LoseVote(State{Role: raft.StateCandidate})
		}, timeout / 8},
		"refusal after the candidacy": {func(timer *Timer) {
			timer.Postpone(State{})
			timer.LoseVote(State{Role: raft.StateFollower})
		}, timeout},
	} {
		seen := map[time.Duration]bool{}
		for id := range uint64(50) {
			timer, twin := NewTimer(id, timeout, 1), NewTimer(id, timeout, 1)
			c.event(timer)
			c.event(twin)
			got := timer.Deadline()
			if got < c.earliest || got >= 2*c.earliest || seen[got] || got != twin.Deadline() {
				t.Fatalf("%s: node %d campaigns at %v, and with the same seed at %v", name, id, got, twin.Deadline())
			}
			seen[got] = true
		}
	}
}

func TestRefusedPreVoteHastensOnlyPreCandidate(t *testing.T) {
	for role, want := range map[raft.StateType]time.Duration{raft.StatePreCandidate: 10 * ms, raft.StateFollower: 1010 * ms} {
		timer, s := follow(1, State{Role: role})
		timer.RefusePreVote(s)
		if got := timer.Deadline(); got != want {
			t.Errorf("%v: it campaigns at %v, want %v", role, got, want)
		}
	}
}
