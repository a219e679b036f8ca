//go:build integration

package compat

import (
	"bytes"
	"fmt"
	"path/filepath"
	"testing"
	"time"

	"weensydb"
	"weensydb/internal/testutil"
)

// TestSavedCache reads a cache file and an SSD file, which has some of the values.
func TestSavedCache(t *testing.T) {
	sinceVersion4(t, func(t *testing.T, release string) {
		for name, size := range map[string]int64{"unchanged": 8 << 20, "enlarged": 1 << 30} {
			t.Run(name, func(t *testing.T) {
				readSavedCache(t, extract(t, release, "cache"), weensydb.SSDFile{Path: "values", Size: size})
			})
		}
	})
}

// TestReorderedSSDFiles needs the second format of the SSD header, by which each file is recognized.
func TestReorderedSSDFiles(t *testing.T) {
	sinceVersion6(t, func(t *testing.T, release string) {
		dir := extract(t, release, "two-ssds")
		readSavedCache(t, dir, weensydb.SSDFile{Path: "second", Size: 12 << 20}, weensydb.SSDFile{Path: "first", Size: 8 << 20})
	})
}

// readSavedCache checks the items of the cache in dir. The paths of the files are relative to dir.
func readSavedCache(t *testing.T, dir string, files ...weensydb.SSDFile) {
	const items = 200
	for i := range files {
		files[i].Path = filepath.Join(dir, files[i].Path)
	}
	db, err := weensydb.Open(weensydb.Config{
		Cache: true, Memory: weensydb.MinMemory, CacheFile: filepath.Join(dir, "items"), Now: now,
		SSD: weensydb.SSDConfig{Files: files, Timeout: testutil.Timeout},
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
