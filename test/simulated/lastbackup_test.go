//go:build integration

package simulated

import (
	"fmt"
	"testing"
	"time"

	"weensydb/internal/cluster/storage"
	"weensydb/internal/testutil"
	"weensydb/internal/testutil/clustertest"
)

// reportBackup sends backup_verified after a pause, and returns that time in Unix ms.
func (s script) reportBackup(m *clustertest.Member) int64 {
	s.t.Helper()
	time.Sleep(2 * time.Second)
	now := time.Now().UnixMilli()
	s.ask(m, "backup_verified\n", "OK", 1)
	return now
}

// wantLastBackup waits until the members have a time that is within a second after want.
func (s script) wantLastBackup(want int64, members ...*clustertest.Member) {
	s.t.Helper()
	testutil.Retry(s.t, func() error {
		for _, m := range members {
			if got := m.Counters().Log.LastBackup; got < want || got > want+1000 {
				return fmt.Errorf("%s has the last backup at %d, want %d", m.Peer, got, want)
			}
		}
		return nil
	})
}

func TestTimeOfLastBackup(t *testing.T) {
	t.Parallel()
	runScript(t, "outlasts flushes, failovers, restarts and a recovery", func(s script) {
		s.Start(3)
		s.wantLastBackup(0, s.Members...)
		s.wantLastBackup(s.reportBackup(s.Leader()), s.Members...)
		verified := s.reportBackup(s.Follower())
		s.ask(s.Leader(), "flush_all\nsnapshot\n", "SNAPSHOT", 1)
		s.isolateLeader(0)
		s.Net.Heal()
		for _, m := range s.Members {
			s.restart(m, largeMemory)
		}
		s.awaitReady(s.Members...)
		s.wantLastBackup(verified, s.Members...)

		survivor := s.Leader()
		verified = s.reportBackup(survivor)
		for _, m := range s.Members {
			m.Kill()
		}
		_, err := storage.Recover(survivor.StorageOptions(), "")
		must(s.t, err)
		survivor.Start()
		s.wantLastBackup(verified, survivor)
	})
	runScript(t, "through another shard", func(s script) {
		s.StartSharded(2, 3)
		verified := s.reportBackup(s.FollowerOf(1))
		s.ask(s.LeaderOf(1), "flush_all\n", "OK", 1)
		s.wantLastBackup(verified, s.Members[:3]...)
		s.wantLastBackup(0, s.Members[3:]...)
	})
	runScript(t, "of a single node that becomes a cluster", func(s script) {
		m := s.Add()
		stop := m.StartSingle()
		verified := s.reportBackup(m)
		m.Disk.SetCapacity(m.Disk.Used())
		time.Sleep(time.Minute)
		s.ask(m, "backup_verified\nversion\n", "SERVER_ERROR cannot store the time of the backup", 1)
		m.Disk.SetCapacity(1 << 40)
		stop()
		m.Init()
		m.Start()
		s.wantLastBackup(verified, m)
	})
	runScript(t, "is refused on full disks, where reads continue", func(s script) {
		leader := s.Start(3).Leader()
		verified := s.reportBackup(leader)
		testutil.Eventually(s.t, "the disks are full", func() bool {
			for _, m := range s.Members {
				m.Disk.SetCapacity(m.Disk.Used())
			}
			s.ask(leader, "set k 0 0 100000\n"+string(make([]byte, 100_000))+"\nmn\n", "MN", 1)
			return leader.Status().DiskFull
		})
		time.Sleep(time.Minute)
		s.ask(s.Follower(), "backup_verified\n", "out of disk space", 1)
		s.ask(s.Follower(), "get k\n", "VALUE", 1)
		s.wantLastBackup(verified, s.Members...)
	})
}
