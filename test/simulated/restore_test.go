//go:build integration

package simulated

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"weensydb"
	"weensydb/internal/base/slot"
	"weensydb/internal/cluster/admin"
	"weensydb/internal/storage/store"
	"weensydb/internal/testutil/clustertest"
)

// backedUp returns the record of an item in a backup.
func backedUp(key string, size int) *store.Record {
	e := store.Annotation(key, make([]byte, size)) // the only exported way to set a value
	e.Kind, e.FreshCAS, e.Item.ID = store.Put, true, 1
	return &store.Record{Effects: []store.Effect{e}}
}

// startSmallShards starts two shards, and returns the memory that they have for items together.
func (s script) startSmallShards() (memory int) {
	s.Adjust = func(config *weensydb.Config) { config.Memory = smallMemory }
	s.StartSharded(2, 1)
	stats := s.Leader().Counters().Table
	return 2 * int(stats.Free+stats.Bytes)
}

// restoreSlowly loads items as cluster restore does, with time for moves between the blocks.
func (s script) restoreSlowly(keys []string, size int) {
	s.t.Helper()
	backup := admin.BackupSummary{After: store.Numbers{Position: 1 << 40, NextID: 1 << 40}}
	for _, key := range keys {
		backup.AddItem(&backedUp(key, size).Effects[0])
	}
	operator := s.LeaderOf(1).Admin()
	begun, err := operator.BeginRestore(s.t.Context(), backup)
	must(s.t, err)
	moves := s.AwaitBalance().Balance.Moves
	var block []byte
	for i, key := range keys {
		if block = store.AppendItem(block, 7, backedUp(key, size)); len(block) > 512<<10 || i == len(keys)-1 {
			must(s.t, clustertest.Upload(s.t.Context(), operator, begun, block))
			block = nil
			time.Sleep(time.Second)
		}
	}
	if moved := s.AwaitBalance().Balance.Moves - moves; moved > 0 {
		s.t.Errorf("%d moves during the restore", moved)
	}
	s.ask(s.Leader(), "stats\n", fmt.Sprintf("curr_items %d\r", len(keys)), 1)
}

// keysByShard returns so many keys for each of two shards, one shard after the other as in a backup.
func (s script) keysByShard(each int) []string {
	catalog := s.Leader().Catalog()
	var keys [2][]string
	for i := 0; len(keys[0]) < each || len(keys[1]) < each; i++ {
		key := fmt.Sprintf("k%07d", i)
		if owner := catalog.Owner([]byte(key)); len(keys[owner]) < each {
			keys[owner] = append(keys[owner], key)
		}
	}
	return append(keys[0], keys[1]...)
}

func TestRestoreFillsShards(t *testing.T) {
	t.Parallel()
	runScript(t, "one after the other", func(s script) {
		const size = 20_000
		memory := s.startSmallShards()
		keys := s.keysByShard(memory / 2 * 3 / 4 / size)
		s.restoreSlowly(keys, size)
		s.ask(s.Leader(), "mg "+keys[0]+" c\n", "HD c7\r", 1)
	})
	runScript(t, "with tags that an empty cluster puts on one shard", func(s script) {
		const size, tags = 20_000, 6
		memory := s.startSmallShards()
		var keys []string
		for i, found := 0, 0; found < tags; i++ {
			tag := fmt.Sprintf("{t%d}", i)
			if s.Leader().Catalog().Owners[slot.Of([]byte(tag))] != 1 {
				continue
			}
			found++
			for n := range memory * 3 / 4 / tags / size {
				keys = append(keys, fmt.Sprint(tag, n))
			}
		}
		s.restoreSlowly(keys, size)
	})
}

func TestRestoreRefusals(t *testing.T) {
	t.Parallel()
	runScript(t, "before anything is loaded", func(s script) {
		s.startSmallShards()
		wantRefusal := func(r admin.BackupSummary, want string) {
			if _, err := s.Leader().Admin().BeginRestore(s.t.Context(), r); !strings.Contains(fmt.Sprint(err), want) {
				s.t.Errorf("got %v, want %q", err, want)
			}
		}
		s.fill(s.Leader(), "k", 1, 1)
		wantRefusal(admin.BackupSummary{Bytes: 1 << 30}, "add a shard") // not the advice to delete the items
		s.ask(s.Leader(), "delete k0\nflush_all 1000\n", "OK", 1)
		wantRefusal(admin.BackupSummary{}, "delayed flush_all")
		s.ask(s.Leader(), "flush_all\n", "OK", 1)
		wantRefusal(admin.BackupSummary{Slots: []int64{1}}, "sizes of 1 slots")
		wantRefusal(admin.BackupSummary{}, "<nil>")
	})
}
