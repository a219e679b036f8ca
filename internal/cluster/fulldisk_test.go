package cluster_test

import (
	"crypto/rand"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"weensydb/client"
	"weensydb/internal/testutil"
	"weensydb/internal/testutil/clustertest"
	"weensydb/internal/wire"
)

// takeSpace shrinks the members' disks to what is in use.
func takeSpace(members ...*clustertest.Member) {
	for _, m := range members {
		m.Disk.SetCapacity(m.Disk.Used())
	}
}

func TestBackupWhenAllDisksAreFull(t *testing.T) {
	simulate(t, func(t *testing.T, c *clustertest.Cluster) {
		c.LogLimit = 0 // no snapshot has the items yet
		leader := c.Start(3).Leader()
		db, want, value := dialMember(t, leader), map[string]string{}, make([]byte, 200<<10)
		for i := range 15 { // more than a streamed backup buffers
			rand.Read(value)
			want[fmt.Sprint("k", i)] = string(value)
			set(t, db, fmt.Sprint("k", i), string(value))
		}
		takeSpace(c.Members...)
		if reply := replyOf(leader, "snapshot\n"); !strings.HasPrefix(reply, "SERVER_ERROR") {
			t.Fatalf("a snapshot has found space: %q", reply)
		}
		if got, err := readBackedUp(beginReply(t, c.Follower(), "backup")); err != nil || !maps.Equal(got, want) {
			t.Errorf("the backup has %d of %d items (%v)", len(got), len(want), err)
		}
	})
}

func TestFullCoordinatorBlocksNoShard(t *testing.T) {
	testutil.SoakOnly(t)
	simulate(t, func(t *testing.T, c *clustertest.Cluster) {
		c.LogLimit = 0 // a small segment cannot hold the writes that are in progress when the disk fills
		c.StartSharded(2, 3)
		db, key := dialMember(t, c.Leader()), c.KeyOn(0, "bulk")
		testutil.Eventually(t, "shard 0 is full", func() bool {
			takeSpace(c.Members[:3]...) // again, since the log releases segments
			err := db.Set(t.Context(), key, make([]byte, 200<<10))
			return errors.Is(err, client.ErrNoDisk)
		})
		m := c.FollowerOf(1)
		// A leader that was elected with a full disk cannot begin to coordinate.
		refusals := []string{"SERVER_ERROR out of disk space", wire.ErrShard}
		if reply := strings.TrimSpace(replyOf(m, "flush_all\n")); !slices.Contains(refusals, reply) {
			t.Errorf("flush_all: %q", reply)
		}
		wantReplies(t, m, keyPerShard(c, "k"), "set $1 0 0 1\nv\nget $0 $1\n", "STORED\nVALUE $1 0 1\nv\nEND\n")
	})
}
