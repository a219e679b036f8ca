package cluster_test

import (
	"fmt"
	"strings"
	"syscall"
	"testing"
	"time"

	"weensydb/internal/backend"
	"weensydb/internal/base/stamp"
	"weensydb/internal/cluster/storage"
	"weensydb/internal/storage/store"
	"weensydb/internal/storage/wal"
	"weensydb/internal/testutil"
	"weensydb/internal/testutil/clustertest"
)

// addWithStamp stores an item, and returns a script that sends the write again. Only its note lets that succeed.
func addWithStamp(t *testing.T, m *clustertest.Member, key string) (again string) {
	t.Helper()
	var identity uint64
	var now int64
	_, err := fmt.Sscanf(replyOf(m, "protocol stamps\n"), "IDENTITY %x %x", &identity, &now)
	check(t, err)
	var clock stamp.Clock
	var s stamp.Stamp
	clock.Set(now)
	s.NextBatch(&clock, time.Minute)
	script := func() string { return fmt.Sprintf("protocol stamps\n%sadd %s 0 0 1\nv\n", s.Append(nil), key) }
	wantInReply(t, m, script(), "\nSTORED")
	s.Mode = stamp.Resent
	return script()
}

func wantBackupWithoutNotes(t *testing.T, m *clustertest.Member, items int) {
	t.Helper()
	header, body, _ := strings.Cut(replyOf(m, "backup\n"), "\r\n")
	kinds := map[store.Kind]int{}
	_, _, err := wal.ReadSnapshot(strings.NewReader(strings.TrimSuffix(body, "\r\n")), header, 1, func(block []byte) error {
		return backend.EachRecord(block, func(_ uint64, r *store.Record) error {
			kinds[r.Effects[0].Kind]++
			return nil
		})
	})
	check(t, err)
	if body[8] != 1 || len(kinds) != 1 || kinds[store.Put] != items {
		t.Errorf("the backup has version %d and the kinds %v, want 1 and %d items", body[8], kinds, items)
	}
}

func TestMembersKeepNotesOutOfBackups(t *testing.T) {
	simulate(t, func(t *testing.T, c *clustertest.Cluster) {
		leader := c.Add()
		stop := leader.StartSingle()
		addWithStamp(t, leader, "single")
		stop()
		leader.Init()
		c.StartMembers(1)
		again := addWithStamp(t, leader, "member")
		wantBackupWithoutNotes(t, leader, 2)

		step(t, "a full disk", func() {
			leader.SetDiskFault(func(_, name string) error {
				if name == "snapshot.tmp" {
					return syscall.ENOSPC
				}
				return nil
			})
			wantBackupWithoutNotes(t, leader, 2)
			leader.SetDiskFault(nil)
		})
		step(t, "a received snapshot", func() {
			fill(leader, "k", 100, 0)
			wantBackupWithoutNotes(t, leader, 102)
			joiner := c.Add()
			joiner.Start()
			testutil.Eventually(t, "the new member is ready", func() bool { return joiner.NotReady() == "" })
			joiner.Stop()
			_, err := storage.Recover(joiner.StorageOptions(), "")
			check(t, err)
			leader.Stop()
			joiner.Start()
			testutil.Eventually(t, "the recovered member is ready", func() bool { return joiner.NotReady() == "" })
			wantInReply(t, joiner, again, "\nSTORED")
			wantBackupWithoutNotes(t, joiner, 102)
		})
	})
}

func TestBackupOfShardsHasNoNotes(t *testing.T) {
	simulate(t, func(t *testing.T, c *clustertest.Cluster) {
		m := c.StartSharded(2, 1).LeaderOf(1)
		for shard := range 2 {
			addWithStamp(t, m, c.KeyOn(shard, "k"))
		}
		wantBackupWithoutNotes(t, m, 2)
	})
}
