package wal

import (
	"bytes"
	"fmt"
	"slices"
	"testing"

	"weensydb/internal/testutil"
)

// TestDirectWrites: mode Always and members write directly, and records survive across segments, whose
// last 512 bytes take ordinary writes, and across restarts.
func TestDirectWrites(t *testing.T) {
	for _, c := range []Options{{Mode: Interval}, {Mode: Always}, {Mode: None, Member: true}} {
		mode := c.Mode
		var want, got [][]byte
		o := Options{Dir: t.TempDir(), SegmentSize: 8<<10 + SectorSize, Mode: mode, Member: c.Member, OnRecord: func(r Record) error {
			got = append(got, bytes.Clone(r.Payload))
			return nil
		}}
		for life := range 3 {
			got = nil
			l := open(t, o)
			if !slices.EqualFunc(got, want, bytes.Equal) {
				t.Fatalf("mode %v, life %d: recovered %d records, want %d", mode, life, len(got), len(want))
			}
			for i := range 20 * min(1, 2-life) {
				payload := bytes.Repeat(fmt.Append(nil, life, i), 60+i)
				want = append(want, payload)
				noError(t, l.Sync(l.Append(reserve(t, l, len(payload)), 0, 0, 1, Bytes(payload))))
			}
			if l.watched.direct != (mode != Interval) {
				t.Errorf("mode %v: direct is %t", mode, l.watched.direct)
			}
			noError(t, l.Close())
		}
	}
}

// TestOrdinaryWriteIsSynced: a write that the Appender declines still needs its fdatasync.
func TestOrdinaryWriteIsSynced(t *testing.T) {
	testutil.NeedDirectWrites(t)
	w := &watchedDir{dir: newDir(t.TempDir()), direct: true}
	s, err := makeSegment(w.dir, 1, 1, 4<<10+SectorSize, func() bool { return false })
	noError(t, err)
	noError(t, s.file.Close())
	file, err := w.Open(s.name)
	noError(t, err)
	defer file.Close()
	f := file.(*segmentFile)
	noError(t, overwrite(f, []byte("first"), 100))
	if f.appender == nil {
		t.Fatal("the segment is not written directly")
	}
	noError(t, f.Sync())
	noError(t, overwrite(f, []byte("direct"), 200))
	if !f.synced {
		t.Error("a direct write needs a sync")
	}
	noError(t, overwrite(f, []byte("ordinary"), 4<<10))
	noError(t, f.File.Close())
	if f.Sync() == nil {
		t.Error("Sync has not reached the closed file")
	}
}
