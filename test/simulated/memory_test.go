//go:build integration

package simulated

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"weensydb/internal/storage/store"
	"weensydb/internal/testutil"
	"weensydb/internal/testutil/clustertest"
)

// exceedSmall stores more than smallMemory holds.
func (s script) exceedSmall(m *clustertest.Member) { s.fill(m, "old", 90, 100_000) }

// wantOnlyKept checks that a member's own Table has the one item that the scripts keep.
func (s script) wantOnlyKept(m *clustertest.Member) {
	s.t.Helper()
	s.lead(m)
	s.ask(m, "keys all\n", "KEY ", 1)
	s.ask(m, "get keep0\n", "VALUE", 1)
}

func TestMembersStartWithLessMemory(t *testing.T) {
	testutil.SoakOnly(t)
	t.Parallel()
	runScript(t, "all at once, after a flush that none knows to be committed", func(s script) {
		s.Start(3)
		s.exceedSmall(s.Leader())
		s.ask(s.Leader(), "snapshot\nflush_all\n", "OK", 1)
		for _, m := range s.Members {
			m.Kill()
		}
		s.restart(s.Members[0], smallMemory)
		time.Sleep(10 * time.Second) // without a quorum, it must neither lead nor give up
		s.restart(s.Members[1], smallMemory)
		s.restart(s.Members[2], smallMemory)
		s.awaitReady(s.Members...)
		s.fill(s.Follower(), "keep", 1, 1)
		for _, m := range s.Members {
			s.wantOnlyKept(m)
		}
		s.wantSnapshots(0, s.Members...)
	})
	for _, size := range []int{1, 3} {
		runScript(t, fmt.Sprintf("all %d, after the items have expired while they were down", size), func(s script) {
			s.Start(size)
			s.fill(s.Leader(), "keep", 1, 1)
			s.exceedSmall(s.Leader())
			var touches strings.Builder
			for i := range 90 {
				fmt.Fprintf(&touches, "touch old%d 60\n", i)
			}
			s.ask(s.Leader(), touches.String(), "TOUCHED", 90)
			if size == 1 { // no round follows its snapshot
				s.ask(s.Leader(), "snapshot\n", "SNAPSHOT", 1)
			}
			for _, m := range s.Members {
				m.Kill()
			}
			time.Sleep(time.Minute)
			for _, m := range s.Members {
				s.restart(m, smallMemory)
				time.Sleep(10 * time.Second) // the first has no quorum
			}
			s.awaitReady(s.Members...)
			for _, m := range s.Members {
				s.wantOnlyKept(m)
				s.fill(m, "keep", 1, 1)
			}
		})
	}
	runScript(t, "one that was down, from its leader's old snapshot", func(s script) {
		s.LogLimit = 1 << 20
		m := s.Start(3).Follower()
		m.Kill()
		s.exceedSmall(s.Leader())
		s.ask(s.Leader(), "snapshot\ndelete_prefix old\n", "DELETED 90", 1)
		s.fill(s.Leader(), "keep", 1, 1)
		s.restart(m, smallMemory)
		s.wantOnlyKept(m)
		if m.Status().SnapshotsReceived != 1 {
			s.t.Error("it has received no snapshot")
		}
	})
	runScript(t, "a new one, just after a flush", func(s script) {
		leader := s.Start(1).Leader()
		s.exceedSmall(leader)
		s.ask(leader, "flush_all\n", "OK", 1)
		m := s.Add()
		s.restart(m, smallMemory)
		s.awaitReady(m)
	})
	runScript(t, "one whose disk fills while it catches up", func(s script) {
		s.LogLimit = 1 << 30
		m := s.Start(3).Follower()
		s.exceedSmall(s.Leader())
		s.ask(s.Leader(), "snapshot\nflush_all\n", "OK", 1)
		s.fill(s.Leader(), "keep", 1, 1)
		s.awaitApplied(m)
		m.Kill()
		for range 8 {
			s.fill(s.Leader(), "hot", 20, 100_000)
		}
		m.Disk.SetCapacity(m.Disk.Used() + 1<<20)
		s.restart(m, smallMemory)
		s.awaitApplied(m)
	})
	runScript(t, "one whose full disk still has room for the flush", func(s script) {
		s.LogLimit = 1 << 30
		m := s.Start(3).Follower()
		s.exceedSmall(s.Leader())
		s.ask(s.Leader(), "snapshot\n", "SNAPSHOT", 1)
		m.Disk.SetCapacity(m.Disk.Used())
		testutil.Eventually(s.t, "the log lacks its next segment", func() bool {
			s.fill(s.Leader(), "hot", 1, 100_000)
			return m.Status().DiskFull
		})
		m.Kill()
		s.ask(s.Leader(), "flush_all\n", "OK", 1)
		s.restart(m, smallMemory)
		s.awaitApplied(m)
	})
	for name, memory := range map[string]int64{"less": smallMemory, "the same": largeMemory} {
		runScript(t, "one whose disk has no room for its leader's snapshot, with "+name+" memory", func(s script) {
			m := s.Start(3).Follower()
			s.fillRandom(s.Leader(), "old", 90)
			s.ask(s.Leader(), "snapshot\nflush_all\n", "OK", 1)
			s.fillRandom(s.Leader(), "keep", 15)
			s.awaitApplied(m)
			s.fill(s.Leader(), "last", 1, 1) // so that it knows the others to be committed
			s.awaitApplied(m)
			m.Kill()
			for range 3 { // more than the retained log
				s.fillRandom(s.Leader(), "hot", 30)
			}
			s.ask(s.Leader(), "snapshot\n", "SNAPSHOT", 1)
			used := m.Disk.Used()
			m.Disk.SetCapacity(used + 900<<10) // not even for its own
			s.restart(m, memory)
			time.Sleep(3 * time.Second)
			m.Disk.SetCapacity(used + 2500<<10)
			s.awaitApplied(m)
		})
	}
	runScript(t, "one that has missed the flush, and has room only for a later snapshot", func(s script) {
		m := s.Start(3).Follower()
		s.fillRandom(s.Leader(), "old", 90)
		s.ask(s.Leader(), "snapshot\n", "SNAPSHOT", 1)
		s.awaitApplied(m)
		m.Kill()
		s.fillRandom(s.Leader(), "old", 90)
		s.ask(s.Leader(), "snapshot\nflush_all\n", "OK", 1)
		m.Disk.SetCapacity(m.Disk.Used() + 5<<20)
		s.restart(m, smallMemory)
		time.Sleep(3 * time.Second) // it must not give up
		s.ask(s.Leader(), "snapshot\n", "SNAPSHOT", 1)
		s.awaitApplied(m)
	})
	runScript(t, "but not if the data is too large, even without a quorum", func(s script) {
		s.Start(3)
		s.exceedSmall(s.Leader())
		s.ask(s.Leader(), "snapshot\n", "SNAPSHOT", 1)
		for _, m := range s.Members {
			m.Kill()
		}
		m := s.Members[0]
		s.restart(m, smallMemory)
		testutil.Eventually(s.t, "the node stops", func() bool { return m.Err() != nil })
		if text := m.Err().Error(); !strings.Contains(text, "raise --memory") || !strings.Contains(text, "own log alone") {
			s.t.Errorf("the error is %v", m.Err())
		}
		m.Kill()
	})
}

// The data exceeds even the extra memory of a recovery, which takes 80 MB.
func TestMembersStartAfterALargePeak(t *testing.T) {
	testutil.SoakOnly(t)
	t.Parallel()
	runScript(t, "in the log, in the snapshot, and in a rebuild", func(s script) {
		for range 3 {
			s.Add().Config.Memory = 128 << 20
		}
		s.Members[0].Init()
		s.LogLimit = 128 << 20
		s.StartMembers(3)
		leader, inLog := s.Leader(), s.Follower()
		s.fill(leader, "old", 42, 2_000_000)
		inLog.Kill()
		s.ask(leader, "snapshot\ndelete_prefix old\n", "DELETED 42", 1)
		s.fill(leader, "keep", 1, 1)
		s.restart(inLog, smallMemory)
		s.wantOnlyKept(inLog)
		s.restart(leader, smallMemory)
		s.wantOnlyKept(leader)

		s.Net.Isolate(leader.Host)
		s.ask(leader, "flush_all\n", "OK", 0) // It cannot be undone.
		s.LeaderOf(0)
		s.Net.Heal()
		s.wantOnlyKept(leader)
		s.wantSnapshots(0, leader)
		if leader.Status().Rebuilds != 1 {
			s.t.Error("the deposed leader has not rebuilt its Table")
		}
	})
}

// wantLimit checks the limit that a leader applies, and the one of cache_memlimit in the status.
func (s script) wantLimit(shard int, applied, logged int64) {
	s.t.Helper()
	testutil.Retry(s.t, func() error {
		leader := s.LeaderOf(shard)
		status := leader.Survey(s.t.Context())
		if len(status.Shards) > 0 {
			status.MemoryLimit = status.Shards[shard].MemoryLimit
		}
		if got := leader.Counters().Table.Limit; got != applied || status.MemoryLimit != logged {
			return fmt.Errorf("shard %d has the limit %d and shows %d, want %d and %d", shard, got, status.MemoryLimit, applied, logged)
		}
		return nil
	})
}

func TestProcedureForLoweringMemory(t *testing.T) {
	t.Parallel()
	runScript(t, "with eviction", func(s script) {
		s.Start(3)
		must(s.t, s.Leader().Admin().SetEviction(s.t.Context(), store.EvictAny))
		s.exceedSmall(s.Leader())
		s.ask(s.Follower(), "snapshot\ncache_memlimit 16\n", "OK", 1)

		old := s.isolateLeader(0)
		s.wantLimit(0, smallMemory, smallMemory)
		s.ask(old, "cache_memlimit 20\n", "OK", 0)
		s.Net.Heal()
		for _, m := range s.Members {
			s.restart(m, largeMemory)
		}
		s.awaitReady(s.Members...)
		s.wantLimit(0, smallMemory, smallMemory)

		s.fill(s.Follower(), "new", 60, 100_000)
		for _, m := range s.Members {
			s.restart(m, smallMemory)
			s.awaitReady(s.Members...)
			s.wantLimit(0, smallMemory, 0)
		}
		s.ask(s.Follower(), "get new59\n", "VALUE", 1)
	})
}

func TestMemoryLimitOfShards(t *testing.T) {
	t.Parallel()
	runScript(t, "through another shard", func(s script) {
		const limit, raised = 20 << 20, 48 << 20
		s.StartSharded(1, 1)
		s.AddShard(1, 3)
		s.AwaitBalance()
		s.ask(s.FollowerOf(1), "cache_memlimit 20\n", "OK", 1)
		s.isolateLeader(1)
		s.wantLimit(0, limit, limit)
		s.wantLimit(1, limit, limit)
		s.Net.Heal()
		s.AddShard(2, 1)
		s.AwaitBalance()
		s.wantLimit(2, limit, limit)

		alone := s.LeaderOf(2)
		alone.Kill()
		s.ask(s.LeaderOf(0), "cache_memlimit 20\n", "SERVER_ERROR shard unavailable", 1)
		s.restart(alone, raised)
		s.wantLimit(2, raised, 0)
		if warnings := s.AwaitBalance().Warnings; !strings.Contains(strings.Join(warnings, ""), "shard 2 has another cache_memlimit") {
			s.t.Errorf("the warnings are %q", warnings)
		}
		s.ask(s.LeaderOf(0), "cache_memlimit 1000\n", "OK", 1)
		s.wantLimit(0, largeMemory, 0)
		s.wantLimit(1, largeMemory, 0)
	})
}
