package cluster_test

import (
	"fmt"
	"strings"
	"syscall"
	"testing"
	"time"

	"weensydb"
	"weensydb/internal/cluster/admin"
	"weensydb/internal/storage/lock"
	"weensydb/internal/storage/store"
	"weensydb/internal/storage/wal"
	"weensydb/internal/testutil"
	"weensydb/internal/testutil/clustertest"
)

const sendDelayed = "begin\nafter 86400000\nsend jobs 5\nlater\ncommit\n"

func wantRaisedBackup(t *testing.T, m *clustertest.Member, want bool) {
	t.Helper()
	header, body, _ := strings.Cut(replyOf(m, "backup\n"), "\r\n")
	info, err := wal.VerifySnapshot(strings.NewReader(strings.TrimSuffix(body, "\r\n")), header, 1)
	check(t, err)
	if info.Raised != want {
		t.Errorf("the backup is %+v, want Raised %t", info, want)
	}
}

func TestMembersRaiseSnapshotsWithDelays(t *testing.T) {
	simulate(t, func(t *testing.T, c *clustertest.Cluster) {
		leader := c.Start(1).Leader()
		wantInReply(t, leader, "begin\nsend jobs 1\na\nsend jobs 1\nb\ncommit\n", "COMMITTED")
		wantRaisedBackup(t, leader, false)
		wantInReply(t, leader, sendDelayed, "COMMITTED")
		wantRaisedBackup(t, leader, true)

		step(t, "a full disk", func() {
			leader.SetDiskFault(func(_, name string) error {
				if name == "snapshot.tmp" {
					return syscall.ENOSPC
				}
				return nil
			})
			wantInReply(t, leader, "set k 0 0 1\nv\n", "STORED")
			wantRaisedBackup(t, leader, true)
			leader.SetDiskFault(nil)
		})
		step(t, "a received snapshot", func() {
			fill(leader, "k", 100, 0)
			wantRaisedBackup(t, leader, true)
			joiner := c.Add()
			joiner.Start()
			testutil.Eventually(t, "the new member is ready", func() bool { return joiner.NotReady() == "" })
			joiner.Stop()
			in, err := wal.Inspect(wal.InspectOptions{FS: joiner.Disk})
			check(t, err)
			if s := in.Snapshots[len(in.Snapshots)-1]; !s.Raised || !s.Member {
				t.Errorf("the snapshot is %+v", s)
			}
		})
	})
}

func TestBackupOfShardsIsRaisedWithDelays(t *testing.T) {
	simulate(t, func(t *testing.T, c *clustertest.Cluster) {
		m := c.StartSharded(2, 1).LeaderOf(1)
		fill(m, "k", 20, 0)
		wantRaisedBackup(t, m, false)
		wantInReply(t, m, sendDelayed, "COMMITTED")
		wantRaisedBackup(t, m, true)
	})
}

func TestDelayedMessagesFoundACluster(t *testing.T) {
	simulate(t, func(t *testing.T, c *clustertest.Cluster) {
		m := c.Add()
		stop := m.StartSingle()
		wantInReply(t, m, sendDelayed, "COMMITTED")
		stop()
		m.Init()
		c.StartMembers(1)
		wantInReply(t, m, "peek jobs 0\n", " delayed 0 ")
		wantRaisedBackup(t, m, true)
	})
}

func TestWatchResumesAcrossTheNumbersOfMessages(t *testing.T) {
	simulate(t, func(t *testing.T, c *clustertest.Cluster) {
		m := c.StartSharded(2, 1).LeaderOf(1)
		cl, keys := dialMember(t, m), []string{c.KeyOn(0, "a"), c.KeyOn(1, "b")}
		before := positionOf(t, cl)
		script := fmt.Sprintf("begin\nset %s 0 0 1\nv\nset %s 0 0 1\nv\n", keys[0], keys[1])
		reply := replyOf(m, script+strings.Repeat("send jobs 1\nj\n", 4)+"commit\n")
		var committed uint64
		_, position, _ := strings.Cut(reply, "COMMITTED")
		_, err := fmt.Sscan(strings.ReplaceAll(position, "#", ""), &committed)
		check(t, err)
		positionOf(t, cl)
		set(t, cl, "end", "v")
		for after := before; after < committed; after++ {
			got, err := watchedKeys(t, cl.Watch, after)
			check(t, err)
			if got != strings.Join(keys, " ") {
				t.Errorf("the watch after %d of %d has %q", after, committed, got)
			}
		}
	})
}

func appendMessage(block []byte, e lock.Effect) []byte {
	return store.AppendItem(block, 0, &store.Record{Effects: []store.Effect{{Lock: &e}}})
}

func TestRestoreKeepsDelaysAndExceedsLimits(t *testing.T) {
	simulate(t, func(t *testing.T, c *clustertest.Cluster) {
		c.Adjust = func(config *weensydb.Config) { config.Memory = 16 << 20 }
		m := c.StartSharded(2, 1).LeaderOf(1)
		begun, err := m.Admin().BeginRestore(t.Context(), admin.BackupSummary{})
		check(t, err)
		period := testutil.Pick(5*time.Second, time.Minute)
		now, ms := time.Now().UnixMilli(), period.Milliseconds()
		var block []byte
		for _, e := range []lock.Effect{
			{Body: []byte("capped"), Until: now + 1000*ms, TTL: 4 * ms},
			{Body: []byte("dated"), Until: now + 2*ms, TTL: 1000 * ms},
			{Body: []byte("overdue"), Until: now - ms, TTL: ms},
		} {
			e.Kind, e.Names = lock.Enqueued, []string{"jobs"}
			block = appendMessage(block, e)
		}
		check(t, clustertest.Upload(t.Context(), m.Admin(), begun, block))
		time.Sleep(period)
		for _, body := range []string{"overdue", "dated", "capped"} {
			wantInReply(t, m, "recv jobs\nrecv jobs\n", body+"\nEMPTY\n")
			time.Sleep(2 * period)
		}

		block = appendMessage(nil, lock.Effect{Kind: lock.Sent, Names: []string{"large"}, Body: make([]byte, 512<<10)})
		for range 14 {
			check(t, clustertest.Upload(t.Context(), m.Admin(), begun, block))
		}
		wantInReply(t, m, "mailboxes\n", "MAILBOX large 14 ")
		wantInReply(t, m, "send large 1\nx\n", "mailbox full")
	})
}
