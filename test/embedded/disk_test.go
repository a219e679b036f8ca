package embedded

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"weensydb"
	"weensydb/internal/node/assembly"
	"weensydb/internal/testutil"
	"weensydb/internal/testutil/dbtest"
)

// segmentBytes returns the number and total size of the segments in dir.
func segmentBytes(t *testing.T, dir string) (n int, size int64) {
	names, err := filepath.Glob(filepath.Join(dir, "*.log"))
	must(t, err)
	for _, name := range names {
		info, err := os.Stat(name)
		must(t, err)
		size += info.Size()
	}
	return len(names), size
}

func TestSmallDatabaseUsesLittleDisk(t *testing.T) {
	for name, c := range map[string]struct {
		config weensydb.Config
		want   int64
	}{
		"much memory": {weensydb.Config{Memory: 4 << 30}, 8 << 20},
		"large items": {weensydb.Config{Memory: 4 << 30, MaxItemSize: 256 << 20}, 8 << 20},
		"fixed size":  {weensydb.Config{SegmentSize: 5 << 20}, 10 << 20},
	} {
		t.Run(name, func(t *testing.T) {
			c.config.Dir = t.TempDir()
			for range 3 {
				db := openEmbedded(t, c.config)
				for _, key := range []string{"a", "b", "c"} {
					must(t, db.Set(t.Context(), key, []byte("value")))
				}
				testutil.Eventually(t, "two segments", func() bool { n, _ := segmentBytes(t, c.config.Dir); return n >= 2 })
				must(t, db.Close())
				if _, size := segmentBytes(t, c.config.Dir); size != c.want {
					t.Fatalf("the segments have %d bytes, want %d", size, c.want)
				}
			}
		})
	}
}

// TestLargeWritesInNewDatabase writes records that are larger than the first segments.
func TestLargeWritesInNewDatabase(t *testing.T) {
	for name, c := range map[string]struct{ items, size int }{"item": {1, 6 << 20}, "transaction": {7, 1 << 20}} {
		t.Run(name, func(t *testing.T) {
			config := weensydb.Config{Dir: t.TempDir(), Memory: 256 << 20, MaxItemSize: 8 << 20}
			value := bytes.Repeat([]byte("v"), c.size)
			var keys []string
			for i := range c.items {
				keys = append(keys, fmt.Sprint(i))
			}
			db := openEmbedded(t, config)
			if c.items == 1 {
				must(t, db.Set(t.Context(), keys[0], value))
			} else {
				must(t, db.Update(t.Context(), keys, func(tx *weensydb.Tx) error {
					for _, key := range keys {
						must(t, tx.Set(key, value))
					}
					return nil
				}))
			}
			must(t, db.Close())
			db = openEmbedded(t, config)
			for _, key := range keys {
				if item, err := db.Get(t.Context(), key); err != nil || !bytes.Equal(item.Value, value) {
					t.Errorf("%s: %d bytes, %v", key, len(item.Value), err)
				}
			}
		})
	}
}

func TestSetMultiWaitsForTheLog(t *testing.T) {
	db := dbtest.Open(t, weensydb.Config{Dir: t.TempDir()})
	for range 10 {
		err := db.SetMulti(t.Context(), map[string][]byte{"a": nil, "b": nil})
		stable := (*assembly.DB)(db).Local().Calls.Stable()
		items, _ := db.GetMulti(t.Context(), "a", "b")
		if position := max(items["a"].CAS, items["b"].CAS); err != nil || len(items) != 2 || stable < position {
			t.Fatalf("stored %v (%v), with the log synced up to %d", items, err, stable)
		}
	}
}
