//go:build integration

package simulated

import (
	"bytes"
	"testing"
	"time"

	"weensydb/internal/archive/logstream"
	"weensydb/internal/backend"
	"weensydb/internal/base/sys/network"
	"weensydb/internal/storage/wal"
	"weensydb/internal/testutil"
	"weensydb/internal/testutil/clustertest"
)

// retentionMutants break the rules for keeping old files. TestSearchesCatchMutants builds them.
var retentionMutants = []testutil.Mutant{
	{
		Name: "retention: a backup replaces flushed data", Test: "TestBackupAfterFlush",
		File: "backup.go", Old: "if t.WithBytes && w.engine.Shrinkage()",
		New: "if !active && t.WithBytes && w.engine.Shrinkage()",
	},
	{
		Name: "retention: only the leader keeps the log of an archiver", Test: "TestLogOfStoppedArchiver",
		File: "peers.go", Old: "h.config.Hold.Follow(r.Archiver)",
		New: "if !active { h.config.Hold.Follow(r.Archiver) }",
	},
	{
		Name: "retention: a restart forgets the archiver", Test: "TestLogOfStoppedArchiver",
		File: "storage/open.go", Old: "o.Hold.Load(dir)", New: "if !active { o.Hold.Load(dir) }",
	},
}

func TestBackupAfterFlush(t *testing.T) {
	t.Parallel()
	runScript(t, "replaces no snapshot", func(s script) {
		s.Start(3)
		leader := s.Leader()
		s.fill(leader, "old", 100, 1000)
		s.ask(leader, "snapshot\nflush_all\nset new 0 0 1\nx\n", "STORED", 1)
		taken := leader.Counters().Log.Snapshots

		u := &textUser{load: &load{world: &world{life: s.t.Context()}}, addr: s.Follower().Config.Memcache[0]}
		defer u.close()
		backup, err := u.backUp()
		must(s.t, err)
		s.wantSnapshots(taken, leader)
		var items int64
		_, _, err = wal.ReadSnapshot(bytes.NewReader(backup), "backup", 1, func(block []byte) error {
			n, err := backend.CheckBlock(block)
			items += n
			return err
		})
		if err != nil || items != 1 {
			s.t.Errorf("the backup has %d items (%v)", items, err)
		}
	})
}

// readLog reads the log after a cursor up to its present end, as an archiver does, and returns the next cursor.
func (s script) readLog(m *clustertest.Member, after *logstream.Cursor) *logstream.Cursor {
	s.t.Helper()
	conn, err := network.Default.Dial(s.t.Context(), m.Config.Memcache[0])
	must(s.t, err)
	defer conn.Close()
	stream := logstream.New(conn, time.Minute)
	end, err := stream.Status()
	must(s.t, err)
	_, err = stream.Watch("", after)
	must(s.t, err)
	for {
		page, err := stream.Next()
		must(s.t, err)
		if page.Cursor.Position >= end.Position {
			return &page.Cursor
		}
	}
}

func TestLogOfStoppedArchiver(t *testing.T) {
	t.Parallel()
	runScript(t, "outlasts snapshots, restarts and the leader", func(s script) {
		s.LogLimit = 256 << 10
		s.Start(3)
		leader := s.Leader()
		s.fill(leader, "k", 1, 1)
		cursor := s.readLog(s.Follower(), nil)
		time.Sleep(5 * time.Second)
		write := func() {
			for range 10 {
				s.fill(s.Leader(), "k", 5, 100_000)
				s.ask(s.Leader(), "snapshot\n", "SNAPSHOT", 1)
			}
		}
		write()
		for _, m := range s.Members {
			s.restart(m, largeMemory)
		}
		s.awaitReady(s.Members...)
		write()
		leader.Kill()
		s.readLog(s.Leader(), cursor)
	})
}
