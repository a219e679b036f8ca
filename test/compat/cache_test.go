package compat

import (
	"bytes"
	"fmt"
	"path/filepath"
	"testing"
	"time"

	"weensydb"
)

// TestSavedCache reads the first format of the cache file and the SSD file, which has some of the values.
func TestSavedCache(t *testing.T) {
	t.Run("unchanged", func(t *testing.T) { readSavedCache(t, 8<<20) })
	t.Run("enlarged", func(t *testing.T) { readSavedCache(t, 1<<30) })
}

func readSavedCache(t *testing.T, ssdSize int64) {
	const items = 200
	dir := extract(t, version4, "cache")
	db, err := weensydb.Open(weensydb.Config{
		Cache: true, Memory: weensydb.MinMemory, CacheFile: filepath.Join(dir, "items"), Now: now,
		SSD: weensydb.SSDConfig{Files: []weensydb.SSDFile{{Path: filepath.Join(dir, "values"), Size: ssdSize}}, Timeout: timeout},
	})
	must(t, err)
	t.Cleanup(func() { must(t, db.Close()) })
	value := func(i int) []byte { return bytes.Repeat([]byte{byte(i)}, i+i%2*120_000) }
	must(t, db.Set(t.Context(), "next", nil))
	next, err := db.Get(t.Context(), "next")
	must(t, err)
	var keys []string
	for i := range items {
		keys = append(keys, fmt.Sprint(i))
	}
	found, err := db.GetMulti(t.Context(), keys...)
	must(t, err)
	for i, key := range keys {
		it := found[key]
		if !bytes.Equal(it.Value, value(i)) || it.Flags != uint32(i) || !it.Expiry.Equal(now().Add(time.Hour)) || it.CAS != next.CAS-items+uint64(i) {
			t.Errorf("item %d has %d bytes, flags %d, expiry %v and token %d", i, len(it.Value), it.Flags, it.Expiry, it.CAS)
		}
	}
}
