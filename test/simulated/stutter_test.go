package simulated

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"weensydb/internal/cluster/group"
	"weensydb/internal/testutil"
	"weensydb/internal/testutil/clustertest"
)

// A stutter is a stall of the disk at the start of each period.
type stutter struct{ length, period time.Duration }

var stutters = []stutter{
	{1500 * time.Millisecond, 5 * time.Second},
	{500 * time.Millisecond, 2 * time.Second},
	{time.Second, 6 * time.Second},
	{2500 * time.Millisecond, 15 * time.Second},
}

// stutterBound is how long a leader with one of the stutters may stay.
const stutterBound = 35 * time.Second

func (st stutter) String() string { return fmt.Sprint(st.length, " in ", st.period) }

// inject begins the first stall after a delay.
func (st stutter) inject(m *clustertest.Member, delay time.Duration) {
	first := time.Now().Add(delay)
	m.SetDiskFault(func(op, _ string) error {
		if since := time.Since(first); since >= 0 && strings.HasPrefix(op, "sync") {
			time.Sleep(st.length - since%st.period)
		}
		return nil
	})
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

func TestStutteringLeaderHandsOver(t *testing.T) {
	wantHandover := func(s script, st stutter) {
		slow, used := s.Leader(), s.Follower()
		st.inject(slow, 0)
		s.writeSteadily(used, stutterBound)
		if wait := s.writeSteadily(used, st.period); wait > st.length/2 {
			s.t.Fatalf("a set still takes %v", wait)
		}
		s.wantBlame(slow, group.SlowDisk)
		slow.SetDiskFault(nil)
		s.writeSteadily(used, 10*time.Second) // the warning outlasts the last stall by 30 s
		s.wantHealthy()
	}
	for i, st := range stutters {
		runScript(t, st.String(), func(s script) {
			s.LeaseReads = i%2 == 1
			s.Start(3)
			wantHandover(s, st)
		})
	}
	runScript(t, "five distant voters", func(s script) {
		testutil.SkipInPlainRun(s.t)
		s.Start(5)
		s.Net.SetDistance(50 * time.Millisecond)
		wantHandover(s, stutters[0])
	})
}

func TestSharedStutterKeepsLeader(t *testing.T) {
	for _, st := range stutters {
		for name, shift := range map[string]time.Duration{"together": 0, "in turn": st.period / 3} {
			runSlowScript(t, fmt.Sprint(name, ", ", st), st == stutters[0] && shift == 0, func(s script) {
				leader := s.Start(3).Leader()
				st.inject(leader, 0)
				for i, m := range s.without(leader) {
					st.inject(m, time.Duration(i+1)*shift)
				}
				s.keepsLeader(func() { s.writeSteadily(leader, time.Minute) })
				if found := slowNodes(conditions(leader.Node)); st == stutters[0] && len(found) == 0 {
					s.t.Error("health names no slow disk")
				}
			})
		}
	}
	runSlowScript(t, "rare stalls of the leader", false, func(s script) {
		leader := s.Start(3).Leader()
		stutter{1500 * time.Millisecond, 30 * time.Second}.inject(leader, 0)
		s.keepsLeader(func() { s.writeSteadily(leader, 100*time.Second) })
		s.wantNoSlowNode()
	})
}
