//go:build integration

package simulated

import (
	"testing"
	"time"

	"weensydb/internal/testutil"
)

// The leader takes further snapshots while it sends one. The writes use a third of the follower's link.
func TestLargeFollowerRecoversUnderWrites(t *testing.T) {
	t.Parallel()
	catchUp := func(s script, everyStep func()) {
		s.LogLimit = 64 << 10
		leader := s.Start(3).Leader()
		behind := s.Follower()
		behind.Kill()
		s.fillRandom(leader, "k", 20)
		s.ask(leader, "snapshot\n", "SNAPSHOT", 1)
		s.fillRandom(leader, "k", 18) // The next snapshot is nearly due.
		before := leader.Counters().Log.Snapshots
		behind.Host.Throttle(0, 150_000)
		behind.Start()
		caughtUp := false
		for step := 0; step < 20 && !caughtUp; step++ {
			committed := leader.Status().Commit
			time.Sleep(5 * time.Second)
			caughtUp = behind.Status().Applied >= committed
			for range 50 {
				s.fill(leader, "w", 1, 5000)
			}
			everyStep()
		}
		received, taken := behind.Status().SnapshotsReceived, leader.Counters().Log.Snapshots-before
		if !caughtUp || received != 1 || taken == 0 {
			s.t.Errorf("caught up: %t, after receiving %d snapshots; the leader has taken %d", caughtUp, received, taken)
		}
	}
	runScript(t, "overdue snapshots", func(s script) { catchUp(s, func() {}) })
	runScript(t, "backups", func(s script) {
		catchUp(s, func() { s.ask(s.Leader(), "backup\n", "BACKUP ", 1) })
	})
}

var catchUpMutants = []testutil.Mutant{{
	Name: "catch-up: a snapshot drops the log that a follower needs", Test: "TestLargeFollowerRecoversUnderWrites/backups",
	File: "storage/compaction.go", Old: "range followers {", New: "range followers { if active { break }",
}}
