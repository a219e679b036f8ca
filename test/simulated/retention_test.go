//go:build integration

package simulated

import (
	"bytes"
	"testing"

	"weensydb/internal/backend"
	"weensydb/internal/testutil"
	"weensydb/stable"
)

// retentionMutants break the rules for keeping old files. TestSearchesCatchMutants builds them.
var retentionMutants = []testutil.Mutant{
	{
		Name: "retention: a backup replaces flushed data", Test: "TestBackupAfterFlush",
		File: "backup.go", Old: "if t.WithBytes && w.engine.Shrinkage()",
		New: "if !active && t.WithBytes && w.engine.Shrinkage()",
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
		_, _, err = stable.ReadSnapshot(bytes.NewReader(backup), "backup", 1, func(block []byte) error {
			n, err := backend.CheckBlock(block)
			items += n
			return err
		})
		if err != nil || items != 1 {
			s.t.Errorf("the backup has %d items (%v)", items, err)
		}
	})
}
