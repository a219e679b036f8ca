package simulated

import (
	"context"
	"fmt"
	"strings"
	"sync"
	"testing"
	"time"

	"weensydb/internal/base/chans"
	"weensydb/internal/cluster/admin"
	"weensydb/internal/cluster/group"
	"weensydb/internal/testutil"
	"weensydb/internal/testutil/clustertest"
)

// A stall is a way to hold up a node. begin returns at once.
type stall struct {
	name  string
	cause group.Bottleneck
	begin func(m *clustertest.Member, length time.Duration)
}

var (
	diskStall = stall{"disk", group.SlowDisk, func(m *clustertest.Member, length time.Duration) {
		end := time.Now().Add(length)
		m.SetDiskFault(func(op, _ string) error {
			if strings.HasPrefix(op, "sync") {
				time.Sleep(time.Until(end))
			}
			return nil
		})
	}}
	processStall = stall{"process", group.SlowCPU, func(m *clustertest.Member, length time.Duration) {
		m.Host.Pause(length)
	}}
	linkStall = stall{"link", group.SlowNetwork, func(m *clustertest.Member, length time.Duration) {
		m.Host.HoldPackets(length, length)
	}}
	uplinkStall = stall{"uplink", group.SlowNetwork, func(m *clustertest.Member, length time.Duration) {
		m.Host.HoldPackets(length, 0)
	}}
	downlinkStall = stall{"downlink", group.SlowNetwork, func(m *clustertest.Member, length time.Duration) {
		m.Host.HoldPackets(0, length)
	}}
)

// A stutter is a stall at the start of each period.
type stutter struct {
	stall
	length, period time.Duration
}

// The stutters that tests select have names.
var (
	diskStutter    = stutter{diskStall, 1500 * time.Millisecond, 5 * time.Second}
	processStutter = stutter{processStall, 800 * time.Millisecond, 2600 * time.Millisecond}
	linkStutter    = stutter{linkStall, 800 * time.Millisecond, 2600 * time.Millisecond}
	uplinkStutter  = stutter{uplinkStall, 800 * time.Millisecond, 2600 * time.Millisecond}

	stutters = []stutter{
		diskStutter,
		{diskStall, 500 * time.Millisecond, 2 * time.Second},
		{diskStall, time.Second, 6 * time.Second},
		{diskStall, 2500 * time.Millisecond, 15 * time.Second},
		processStutter,
		{processStall, 250 * time.Millisecond, time.Second}, // as under a CPU quota
		{processStall, 800 * time.Millisecond, 4 * time.Second},
		{processStall, 930 * time.Millisecond, 4 * time.Second}, // channels lapse
		linkStutter,
		{linkStall, 450 * time.Millisecond, 2 * time.Second},
		uplinkStutter,
		{downlinkStall, 600 * time.Millisecond, 3 * time.Second},
	}
)

// stutterBound is how long a leader with one of the stutters may stay.
const stutterBound = 35 * time.Second

func (st stutter) String() string { return fmt.Sprint(st.name, " ", st.length, " in ", st.period) }

func (st stutter) is(other stutter) bool { return st.String() == other.String() }

// repeat calls f after a delay, and then once in each period until stop is called or the test ends.
func (s script) repeat(delay, period time.Duration, f func()) (stop func()) {
	ctx, cancel := context.WithCancel(s.t.Context())
	var running sync.WaitGroup
	running.Go(func() {
		for wait := delay; chans.Sleep(ctx, wait); wait = period {
			f()
		}
	})
	s.t.Cleanup(running.Wait)
	return cancel
}

// stutter begins the first stall of m after a delay.
func (s script) stutter(m *clustertest.Member, st stutter, delay time.Duration) (stop func()) {
	return s.repeat(delay, st.period, func() { st.begin(m, st.length) })
}

// writeSteadily sends single sets for a time, allows no error, and returns the longest wait.
func (s script) writeSteadily(m *clustertest.Member, d time.Duration) (longest time.Duration) {
	s.t.Helper()
	for end := time.Now().Add(d); time.Now().Before(end); time.Sleep(100 * time.Millisecond) {
		began := time.Now()
		s.fill(m, "k", 1, 10)
		longest = max(longest, time.Since(began))
	}
	return longest
}

// wantOneHandover checks that the sets at a node are fast again after stutterBound, and that one election has sufficed.
func (s script) wantOneHandover(used *clustertest.Member, st stutter) {
	s.t.Helper()
	term := used.Status().Term
	s.writeSteadily(used, stutterBound)
	if wait := s.writeSteadily(used, st.period); wait > st.length/2 {
		s.t.Fatalf("a set still takes %v", wait)
	}
	if elections := used.Status().Term - term; elections != 1 {
		s.t.Errorf("there were %d elections", elections)
	}
}

func TestStutteringLeaderHandsOver(t *testing.T) {
	wantHandover := func(s script, st stutter) {
		slow, used := s.Leader(), s.Follower()
		stop := s.stutter(slow, st, 0)
		s.wantOneHandover(used, st)
		s.wantBlame(slow, st.cause)
		stop()
		s.writeSteadily(used, 10*time.Second) // the warning outlasts the last stall by 30 s
		if st.cause == group.SlowNetwork {    // and that of a link lasts until the node leads again
			time.Sleep(time.Minute)
			s.lead(slow)
		}
		s.wantHealthy()
	}
	for i, st := range stutters {
		runSlowScript(t, st.String(), st.is(diskStutter), func(s script) {
			s.LeaseReads = i%2 == 1
			s.Start(3)
			wantHandover(s, st)
		})
	}
	for _, st := range []stutter{diskStutter, processStutter, linkStutter} {
		runSlowScript(t, fmt.Sprint("five distant voters, ", st), false, func(s script) {
			s.Start(5)
			s.Net.SetDistance(50 * time.Millisecond)
			wantHandover(s, st)
		})
	}
	runSlowScript(t, "not to a node that has begun to stutter later", false, func(s script) {
		leader := s.Start(5).Leader()
		s.stutter(leader, processStutter, 0)
		var used *clustertest.Member
		for _, m := range s.without(leader) {
			if m.Status().ID == 2 { // the first choice among equals
				s.stutter(m, processStutter, processStutter.period*3/2)
			} else {
				used = m
			}
		}
		s.wantOneHandover(used, processStutter)
	})
}

func TestStutteringFollowerIsNamed(t *testing.T) {
	for _, st := range []stutter{diskStutter, processStutter, linkStutter, uplinkStutter} {
		runSlowScript(t, st.String(), st.is(uplinkStutter), func(s script) {
			leader, slow := s.Start(3).Leader(), s.Follower()
			s.stutter(slow, st, 0)
			s.keepsLeader(func() { s.writeSteadily(leader, stutterBound) })
			s.wantBlame(slow, st.cause)
		})
	}
}

func TestSharedStutterKeepsLeader(t *testing.T) {
	testutil.SoakOnly(t) // see TestBusyLeaderStays
	for _, st := range stutters {
		for name, shift := range map[string]time.Duration{"together": 0, "in turn": st.period / 3} {
			runScript(t, fmt.Sprint(name, ", ", st), func(s script) {
				leader := s.Start(3).Leader()
				s.stutter(leader, st, 0)
				for i, m := range s.without(leader) {
					s.stutter(m, st, time.Duration(i+1)*shift)
				}
				s.keepsLeader(func() { s.writeSteadily(leader, time.Minute) })
				if found := slowNodes(conditions(leader.Node)); st.is(diskStutter) && len(found) == 0 {
					s.t.Error("health names no slow disk")
				}
			})
		}
	}
	runSlowScript(t, "pauses that outlast the leases of the channels", false, func(s script) {
		for _, m := range s.Start(3).Members {
			s.stutter(m, stutter{processStall, 1200 * time.Millisecond, 4 * time.Second}, 0)
		}
		s.keepsLeader(func() { time.Sleep(30 * time.Second) })
		s.wantNoSlowNode()
	})
	for _, st := range []stutter{diskStutter, processStutter, linkStutter, uplinkStutter} {
		runSlowScript(t, fmt.Sprint("both followers, ", st), false, func(s script) {
			leader := s.Start(3).Leader()
			for _, m := range s.without(leader) {
				s.stutter(m, st, 0)
			}
			s.keepsLeader(func() { s.writeSteadily(leader, time.Minute) })
			if cause := leader.Status().Slow; cause != "" {
				s.t.Errorf("the leader blames its own %s", cause)
			}
		})
		runSlowScript(t, fmt.Sprint("rare stalls of the leader, ", st.name), false, func(s script) {
			leader := s.Start(3).Leader()
			s.stutter(leader, stutter{st.stall, st.length, 20 * st.length}, 0)
			s.keepsLeader(func() { s.writeSteadily(leader, 100*time.Second) })
			s.wantNoSlowNode()
		})
	}
}

// Under a CPU quota that is too small for the load, whichever node leads is paused.
func TestStutterOfEveryLeaderEndsHandovers(t *testing.T) {
	runSlowScript(t, "three voters", false, func(s script) {
		s.Start(3)
		s.repeat(0, processStutter.period, func() {
			for _, m := range s.Members {
				if m.Status().Role == admin.Leader {
					processStall.begin(m, processStutter.length)
				}
			}
		})
		time.Sleep(3 * time.Minute)
		s.keepsLeader(func() { time.Sleep(5 * time.Minute) }) // the others' rest ends
		s.wantBlame(s.Leader(), group.SlowCPU)
	})
}
