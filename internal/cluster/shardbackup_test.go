package cluster_test

import (
	"context"
	"crypto/rand"
	"fmt"
	"io"
	"maps"
	"strings"
	"testing"

	"weensydb/internal/base/sys/network"
	"weensydb/internal/cluster/admin"
	"weensydb/internal/storage/store"
	"weensydb/internal/storage/wal"
	"weensydb/internal/testutil"
	"weensydb/internal/testutil/clustertest"
)

// readBackedUp returns the items of a backup, which must have each key once and no annotation.
func readBackedUp(header string, from io.Reader) (map[string]string, error) {
	var position uint64
	var size int64
	if _, err := fmt.Sscanf(header, "BACKUP %d %d", &position, &size); err != nil {
		return nil, fmt.Errorf("the reply to backup is %q", header)
	}
	items := map[string]string{}
	_, _, err := wal.ReadSnapshot(io.LimitReader(from, size), "backup", 1, func(block []byte) error {
		return store.Items(block, func(at uint64, data []byte) error {
			r, err := store.ParseRecord(data)
			if err != nil {
				return err
			}
			e := &r.Effects[0]
			if e.Kind == store.Committed { // the outcome of a prepared transaction
				return nil
			}
			if e.Kind != store.Put || items[string(e.Key)] != "" || at > position {
				return fmt.Errorf("unexpected record of kind %d for %q at %d", e.Kind, e.Key, at)
			}
			items[string(e.Key)] = string(e.AppendValue(nil))
			return nil
		})
	})
	return items, err
}

// replyOf is converse for any goroutine. An error is part of the reply.
func replyOf(m *clustertest.Member, script string) string {
	c, err := network.Default.Dial(context.Background(), m.Config.Memcache[0])
	if err != nil {
		return err.Error()
	}
	defer c.Close()
	io.WriteString(c, lines(script+"quit\n"))
	reply, _ := io.ReadAll(c)
	return string(reply)
}

func TestBackupsAreAtomicDuringMoves(t *testing.T) {
	simulate(t, func(t *testing.T, c *clustertest.Cluster) {
		const keys = 40
		c.StartSharded(1, 1)
		first, round := c.Leader(), 0
		write := func() error {
			script := "begin\n"
			round++
			for i := range keys {
				script += fmt.Sprintf("set k%d 0 0 8\n%08d\n", i, round)
			}
			if reply := replyOf(first, script+"commit\n"); !strings.Contains(reply, "COMMITTED") {
				return fmt.Errorf("the transaction got %q", reply)
			}
			return nil
		}
		backUp := func(m *clustertest.Member) error {
			header, body, _ := strings.Cut(replyOf(m, "backup\n"), "\r\n")
			items, err := readBackedUp(header, strings.NewReader(body))
			for i := 0; i < keys && err == nil; i++ {
				if len(items) != keys || items[fmt.Sprint("k", i)] != items["k0"] {
					err = fmt.Errorf("the backup has %v", items)
				}
			}
			return err
		}
		check(t, write())
		check(t, backUp(first))
		defer keepDoing(t, write)()
		defer keepDoing(t, func() error { return backUp(first) })()
		second := c.AddShard(1, 1)[0]
		c.LeaderOf(1)
		defer keepDoing(t, func() error { return backUp(second) })()
		testutil.Eventually(t, "slots have moved", func() bool { return first.Catalog().Slots(1).Len() > 4000 })
		c.AddShard(2, 1)
		testutil.Eventually(t, "slots have moved again", func() bool { return first.Catalog().Slots(2).Len() > 3000 })
	})
}

func TestStreamsOverTwoShards(t *testing.T) {
	simulate(t, func(t *testing.T, c *clustertest.Cluster) {
		c.StartSharded(2, 1)
		m := c.LeaderOf(1)
		cl := dialMember(t, m)

		step(t, "restore limits", func() {
			ctx, operator := context.Background(), m.Admin()
			_, err := operator.BeginRestore(ctx, admin.BackupSummary{Bytes: 1 << 30})
			wantError(t, err, "add a shard")
			_, err = operator.BeginRestore(ctx, admin.BackupSummary{Largest: 1 << 30})
			wantError(t, err, "--max-item-size")
			begun, err := operator.BeginRestore(ctx, admin.BackupSummary{})
			check(t, err)
			wantError(t, clustertest.Upload(ctx, operator, admin.Begun{ID: begun.ID + 2}, []byte("x")), "another restore")
			wantError(t, clustertest.Upload(ctx, operator, begun, []byte("nonsense")), store.ErrRecord.Error())
			wantError(t, clustertest.Upload(ctx, operator, begun, make([]byte, 4<<20)), "too large")
		})
		step(t, "listings", func() {
			for i := 1; i <= 4; i++ {
				prefix := fmt.Sprint("k", i, "-")
				script := fmt.Sprintf("begin\nset %s 0 0 1\nx\nset %s 0 0 1\nx\ncommit\nkeys prefix k\n", c.KeyOn(0, prefix), c.KeyOn(1, prefix))
				if reply := replyOf(c.Members[i%2], script); strings.Count(reply, "KEY ") != 2*i {
					t.Fatalf("after %d transactions: %q", i, reply)
				}
			}
			for _, q := range []struct {
				script, word string
				n            int
			}{
				{"lru_crawler metadump all\n", "key=", 8}, {"stats cachedump 1 6\n", "ITEM ", 6}, {"stats\n", "curr_items 8\r", 1},
				{"set {t}a 0 0 1\nx\nkeys prefix {t}\n", "KEY ", 1}, {"snapshot\n", "SNAPSHOT ", 1}, {"cache_memlimit 64\nflush_all\n", "OK", 2},
			} {
				if reply := replyOf(m, q.script); strings.Count(reply, q.word) != q.n {
					t.Errorf("%q: got %q, want %q %d times", q.script, reply, q.word, q.n)
				}
			}
		})
		step(t, "stalled readers", func() {
			fill := func() map[string]string { // more than the buffers of sockets and snapshots hold
				items, value := map[string]string{}, make([]byte, 256<<10)
				for i := range testutil.Size(8, 80, 80) {
					rand.Read(value)
					items[fmt.Sprint("big", i)] = string(value)
					check(t, cl.Set(t.Context(), fmt.Sprint("big", i), value))
				}
				return items
			}
			_, watcher := beginReply(t, m, "watch prefix big")
			want := fill()
			header, backup := beginReply(t, m, "backup")
			fill()
			if other, _ := beginReply(t, c.Leader(), "backup"); !strings.HasPrefix(other, "BACKUP ") {
				t.Errorf("a second backup: %s", other)
			}
			if got, err := readBackedUp(header, backup); err != nil || !maps.Equal(got, want) {
				t.Errorf("the stalled backup has %d items, or later values (%v)", len(got), err)
			}
			for puts, line := 0, ""; puts < 2*len(want) && !strings.HasPrefix(line, "STOPPED "); {
				var err error
				if line, err = watcher.ReadString('\n'); err != nil {
					t.Fatalf("the stalled watch ended after %d changes: %v", puts, err)
				} else if strings.HasPrefix(line, "PUT big") {
					puts++
				}
			}
		})
	})
}
