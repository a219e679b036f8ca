package weensydb_test

import (
	"fmt"
	"strings"
	"testing"

	"weensydb"
	"weensydb/internal/testutil"
)

// A restart replays the evictions, whatever the policy and the memory are then.
func TestEvictionsSurviveARestart(t *testing.T) {
	t.Parallel()
	config := weensydb.Config{Dir: t.TempDir(), Memory: weensydb.MinMemory, MaxItemSize: 2 << 20, Durability: weensydb.DurabilityNone, Evict: weensydb.EvictAny}
	session := func(writes int) (keys map[string]bool, stats weensydb.Stats) {
		db, err := weensydb.Open(config)
		testutil.Must(t, err)
		defer db.Close()
		for i := range writes {
			testutil.Must(t, db.Set(t.Context(), fmt.Sprint("key", i), make([]byte, 10_000)))
		}
		keys = map[string]bool{}
		for item, err := range db.All(t.Context(), "") {
			testutil.Must(t, err)
			keys[item.Key] = true
		}
		stats, err = db.Stats(t.Context())
		testutil.Must(t, err)
		return keys, stats
	}
	before, stats := session(1000)
	if stats.Evictions == 0 || len(before)+int(stats.Evictions) != 1000 {
		t.Errorf("%d items are left after %d evictions", len(before), stats.Evictions)
	}
	config.Memory, config.Evict = 64<<20, ""
	if after, _ := session(0); fmt.Sprint(after) != fmt.Sprint(before) {
		t.Errorf("%d items are there after the restart, and %d were before", len(after), len(before))
	}
}

func TestEvictIsValidated(t *testing.T) {
	for want, config := range map[string]weensydb.Config{
		"must be none, expiring or any": {Dir: "d", Evict: "lru"},
		"needs a data directory":        {Cache: true, Evict: weensydb.EvictExpiring},
		"contradicts":                   {Dir: "d", NoEviction: true, Evict: weensydb.EvictAny},
	} {
		if err := config.Validate(); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
}
