package cluster_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"weensydb/client"
	"weensydb/internal/cluster/admin"
	"weensydb/internal/storage/store"
	"weensydb/internal/testutil/clustertest"
)

func TestWatchersReceiveRestoredItems(t *testing.T) {
	simulate(t, func(t *testing.T, c *clustertest.Cluster) {
		c.StartSharded(2, 1)
		m := c.LeaderOf(1)
		cl, keys := dialMember(t, m), []string{c.KeyOn(0, "k"), c.KeyOn(1, "k")}
		before := positionOf(t, cl)
		_, running := beginReply(t, m, "watch all")

		var block []byte
		for i, key := range keys {
			item := store.Item{ID: uint64(i + 1), CAS: 7, Expiry: store.Never}
			block = store.AppendItem(block, 7, &store.Record{Effects: []store.Effect{{Kind: store.Put, Key: []byte(key), Item: item}}})
		}
		begun, err := m.Admin().BeginRestore(t.Context(), admin.BackupSummary{After: store.Numbers{Position: 1 << 20, NextID: 100}})
		check(t, err)
		during := positionOf(t, cl)
		check(t, clustertest.Upload(t.Context(), m.Admin(), begun, block))
		positionOf(t, cl) // all shards pass it, so the next write is the last event
		set(t, cl, "end", "v")

		slices.Sort(keys)
		wantKeys := func(watch string, got []string) {
			if slices.Sort(got); !slices.Equal(got, keys) {
				t.Errorf("%s has received %q, want %q", watch, got, keys)
			}
		}
		var stored []string
		for line := ""; !strings.HasPrefix(line, "PUT end "); {
			if strings.HasPrefix(line, "PUT ") {
				stored = append(stored, strings.Fields(line)[1])
			}
			line, err = running.ReadString('\n')
			check(t, err)
		}
		wantKeys("the running watch", stored)
		for _, position := range []uint64{before, during} {
			resumed, err := watchedKeys(t, cl.Watch, position)
			check(t, err)
			wantKeys(fmt.Sprint("the watch after ", position), strings.Fields(resumed))
		}
		for _, key := range keys {
			wantRestoredEvent(t, cl, key, before)
		}
	})
}

// wantRestoredEvent checks that a watch of one key has the item as a read returns it.
func wantRestoredEvent(t *testing.T, cl *client.Client, key string, after uint64) {
	t.Helper()
	if t.Failed() {
		return // the event may never come
	}
	item := wantValue(t, cl, key, "")
	for event, err := range cl.Watch(t.Context(), key, client.ExactKey(), client.After(after)) {
		check(t, err)
		if len(event.Changes) == 0 {
			continue
		}
		if got := event.Changes[0].Item; got.CAS != 7 || item.CAS != 7 {
			t.Errorf("the event has %+v, and a read returns %+v", got, item)
		}
		return
	}
}
