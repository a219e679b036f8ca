//go:build integration

package simulated

import (
	"strings"
	"syscall"
	"testing"
	"time"
)

// skip lets time pass for the engines of all members, and then waits for what is due.
func (s script) skip(d time.Duration) {
	time.Sleep(15 * time.Second) // for the sweepers
	for _, m := range s.Members {
		m.Skip(d)
	}
	time.Sleep(3 * time.Second)
}

func TestDiskSpaceReturnsAfterAnHour(t *testing.T) {
	t.Parallel()
	runScript(t, "after deletes that outgrow the log", func(s script) {
		s.LogLimit = 256 << 10
		s.Start(3)
		leader, restarted := s.Leader(), s.Follower()
		s.fill(leader, strings.Repeat("k", 200), 6000, 0)
		s.ask(leader, "snapshot\n", "SNAPSHOT", 1)
		for _, m := range s.Members { // so that all count from 0
			s.restart(m, largeMemory)
		}
		s.awaitReady(s.Members...)
		s.lead(leader)
		s.ask(restarted, "delete_prefix k\n", "DELETED 6000", 1)
		s.skip(55 * time.Minute)
		s.restart(restarted, largeMemory)
		s.skip(time.Minute)
		s.wantSnapshots(0, s.Members...)

		s.skip(5 * time.Minute)
		s.wantSnapshots(1, leader)
		s.wantSnapshots(0, restarted)
		s.skip(time.Hour)
		s.wantSnapshots(1, s.Members...)
		for _, m := range s.Members {
			if log := m.Counters().Log; log.SnapshotBytes+log.SinceSnapshot > 10_000 {
				s.t.Errorf("a node has a snapshot of %d bytes, and a log of %d", log.SnapshotBytes, log.SinceSnapshot)
			}
		}
	})
}

func TestSnapshotRequestReachesEveryNode(t *testing.T) {
	t.Parallel()
	runScript(t, "of all shards", func(s script) {
		s.StartSharded(2, 3)
		s.fill(s.LeaderOf(0), "old", 200, 1000)
		for _, m := range s.Members { // so that all count from 0
			s.restart(m, largeMemory)
		}
		s.awaitReady(s.Members...)
		s.AwaitBalance()
		s.ask(s.FollowerOf(1), "snapshot\nflush_all\nsnapshot\n", "SNAPSHOT", 2)
		s.wantSnapshots(2, s.Members...)
		for _, m := range s.Members {
			if size := m.Counters().Log.SnapshotBytes; size > 2000 {
				s.t.Errorf("a node has a snapshot of %d bytes", size)
			}
		}

		silent := s.FollowerOf(1)
		s.Net.Isolate(silent.Host)
		s.ask(s.FollowerOf(0), "snapshot\n", "SNAPSHOT", 1)
		s.wantSnapshots(2, silent)
		s.wantSnapshots(3, s.LeaderOf(0), s.LeaderOf(1), s.FollowerOf(0), s.FollowerOf(1))
		s.Net.Heal()

		s.FollowerOf(0).SetDiskFault(func(op, name string) error {
			if op == "create" && name == "snapshot.tmp" {
				return syscall.ENOSPC
			}
			return nil
		})
		s.ask(s.LeaderOf(1), "snapshot\n", "SERVER_ERROR no snapshot: node ", 1)
	})
}
