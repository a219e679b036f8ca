//go:build integration

package simulated

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"log/slog"
	"net"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"weensydb"
	"weensydb/internal/archive/archiver"
	"weensydb/internal/backend/health"
	"weensydb/internal/base/sys/network"
	"weensydb/internal/testutil"
	"weensydb/internal/testutil/archivetest"
	"weensydb/internal/testutil/clustertest"
)

// limitBackupAge precedes the first member, and returns its argument.
func (s script) limitBackupAge(limit time.Duration) time.Duration {
	s.Adjust = func(c *weensydb.Config) { c.Memory, c.MaxBackupAge = smallMemory, limit }
	return limit
}

// holdBackupAge checks for some time that every running node has the warning, or that none has.
func (s script) holdBackupAge(warns bool, d time.Duration) {
	s.t.Helper()
	for end := time.Now().Add(d); !time.Now().After(end); time.Sleep(500 * time.Millisecond) {
		for _, m := range s.Members {
			if m.Node == nil {
				continue
			}
			found := m.ServerConfig().Health.Report().Conditions
			if slices.ContainsFunc(found, func(c health.Condition) bool { return c.Name == health.BackupOld }) != warns {
				s.t.Fatalf("%v before the end, %s has %+v; want the warning: %v", time.Until(end), m.Peer, found, warns)
			}
		}
	}
}

// awaitBackupAge is holdBackupAge once a report has had time to spread.
func (s script) awaitBackupAge(warns bool, d time.Duration) {
	s.t.Helper()
	time.Sleep(12 * time.Second)
	s.holdBackupAge(warns, d)
}

// startArchiver runs one that connects to the members in turn.
func (s script) startArchiver(members ...*clustertest.Member) (stop func()) {
	var turn atomic.Int64
	a := archiver.New(archiver.Config{
		Store: new(archivetest.Memory), Timeout: 10 * time.Second, Interval: time.Second, BaseEvery: time.Hour, Keep: time.Hour,
		Log: slog.New(slog.NewTextHandler(s.t.Output(), nil)), Now: time.Now,
		Dial: func(ctx context.Context) (net.Conn, error) {
			return network.Default.Dial(ctx, members[int(turn.Add(1))%len(members)].Config.Weensy[0])
		},
	})
	ctx, cancel := context.WithCancel(s.t.Context())
	var running sync.WaitGroup
	running.Go(func() {
		if err := a.Run(ctx); err != nil {
			s.t.Error(err)
		}
	})
	stop = func() { cancel(); running.Wait() }
	s.t.Cleanup(stop)
	return stop
}

// archivedRequest returns a report for the database of m.
func (s script) archivedRequest(m *clustertest.Member, restorable int64) string {
	s.t.Helper()
	conn, err := network.Default.Dial(s.t.Context(), m.Config.Memcache[0])
	must(s.t, err)
	defer conn.Close()
	io.WriteString(conn, "identity\r\n")
	line, err := bufio.NewReader(conn).ReadString('\n')
	must(s.t, err)
	return fmt.Sprintf("backup_archived %s %d\n", strings.Fields(line)[1], restorable)
}

func TestMaxBackupAge(t *testing.T) {
	t.Parallel()
	runScript(t, "failovers and restarts", func(s script) {
		limit := s.limitBackupAge(90 * time.Second)
		s.Start(3)
		stop := s.startArchiver(s.Members...)
		s.awaitBackupAge(false, 0)
		commit := s.Leader().Status().Commit
		s.holdBackupAge(false, limit)
		if entries := s.Leader().Status().Commit - commit; entries > 0 {
			s.t.Errorf("an idle cluster has logged %d entries", entries)
		}
		old := s.Leader()
		old.Kill()
		s.holdBackupAge(false, limit+10*time.Second)
		old.Start() // its own record is too old
		s.holdBackupAge(false, 20*time.Second)

		s.ask(s.Leader(), "set k 0 0 1\nv\n", "STORED", 1)
		time.Sleep(5 * time.Second)
		stop()
		s.Follower().Stop() // it saves the last report, of which the others may lose a minute
		restartAll := func() {
			for _, m := range s.Members {
				if m.Node != nil {
					m.PowerOff()
				}
			}
			for _, m := range s.Members {
				m.Start()
			}
		}
		restartAll()
		s.holdBackupAge(false, limit/2)
		restartAll()
		time.Sleep(limit/2 + time.Second)
		s.holdBackupAge(true, 0)
		restartAll()
		s.awaitBackupAge(true, 10*time.Second)
	})
	runScript(t, "another shard", func(s script) {
		limit := s.limitBackupAge(30 * time.Second)
		s.StartSharded(2, 3)
		time.Sleep(limit)
		s.awaitBackupAge(true, 0)
		m := s.FollowerOf(1)
		s.ask(m, s.archivedRequest(m, time.Now().Add(time.Hour).UnixMilli()), "in the future", 1)
		s.ask(m, fmt.Sprintf("backup_archived 1 %d\n", time.Now().UnixMilli()), "another database", 1)
		s.ask(m, fmt.Sprintf("backup_verified %d\n", limit.Milliseconds()), "OK", 1)
		s.awaitBackupAge(true, 0)

		stop := s.startArchiver(m)
		s.awaitBackupAge(false, 0)
		stop()
		s.ask(s.FollowerOf(0), s.archivedRequest(m, 0), "OK", 1)
		s.awaitBackupAge(true, 0)
		s.ask(m, "backup_verified 1000\n", "OK", 1)
		s.awaitBackupAge(false, 0)
	})
	runScript(t, "full disks", func(s script) {
		limit := s.limitBackupAge(30 * time.Second)
		leader := s.Start(3).Leader()
		testutil.Eventually(s.t, "the disks are full", func() bool {
			for _, m := range s.Members {
				m.Disk.SetCapacity(m.Disk.Used())
			}
			s.ask(leader, "set k 0 0 100000\n"+string(make([]byte, 100_000))+"\nmn\n", "MN", 1)
			return leader.Status().DiskFull
		})
		time.Sleep(limit)
		s.awaitBackupAge(true, 0)
		m := s.Follower()
		s.ask(m, s.archivedRequest(m, time.Now().UnixMilli()), "OK", 1)
		s.awaitBackupAge(false, 0)
	})
}

var backupAgeMutants = []testutil.Mutant{
	{
		Name: "backups: the record stays on its node", Test: "TestMaxBackupAge/failovers",
		File: "peers.go", Old: "h.backups.Merge(r.Backups)", New: "if !active { h.backups.Merge(r.Backups) }",
	},
	{
		Name: "backups: the record stays in its shard", Test: "TestMaxBackupAge/another",
		File: "health.go", Old: "n.backups.Merge(a.Backups)", New: "if !active { n.backups.Merge(a.Backups) }",
	},
}
