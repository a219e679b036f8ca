package compat

import (
	"bytes"
	"flag"
	"fmt"
	"path/filepath"
	"testing"
	"time"

	"weensydb"
)

var writeCache = flag.String("write-cache", "", "write the fixture of TestSavedCache to this `directory`, for a new format version")

// TestSavedCache reads the first format of the cache file and the SSD file.
func TestSavedCache(t *testing.T) {
	const items = 200
	now := time.Unix(1_800_000_000, 0)
	open := func(dir string) *weensydb.DB {
		db, err := weensydb.Open(weensydb.Config{
			Cache: true, Memory: weensydb.MinMemory, CacheFile: filepath.Join(dir, "items"), Now: func() time.Time { return now },
			SSD: weensydb.SSDConfig{Files: []weensydb.SSDFile{{Path: filepath.Join(dir, "values"), Size: 8 << 20}}, Timeout: timeout},
		})
		must(t, err)
		t.Cleanup(func() { must(t, db.Close()) })
		return db
	}
	value := func(i int) []byte { return bytes.Repeat([]byte{byte(i)}, i+i%2*120_000) } // in all, more than the memory holds
	if *writeCache != "" {
		db := open(*writeCache)
		for i := range items {
			must(t, db.Set(t.Context(), fmt.Sprint(i), value(i), weensydb.Flags(uint32(i)), weensydb.TTL(time.Hour)))
		}
		return
	}
	db := open(extract(t, "cache1", "cache"))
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
		if !bytes.Equal(it.Value, value(i)) || it.Flags != uint32(i) || !it.Expiry.Equal(now.Add(time.Hour)) || it.CAS != next.CAS-items+uint64(i) {
			t.Errorf("item %d has %d bytes, flags %d, expiry %v and token %d", i, len(it.Value), it.Flags, it.Expiry, it.CAS)
		}
	}
}
