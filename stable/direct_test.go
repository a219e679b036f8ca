package stable

import (
	"bytes"
	"fmt"
	"os"
	"slices"
	"testing"
	"time"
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

// TestRollbackBehindDirectWrite replaces a segment by an older copy. The next direct write restores
// the last block, and with it the newest header that the monitor knows, but not the blocks before.
func TestRollbackBehindDirectWrite(t *testing.T) {
	for _, restart := range []bool{false, true} {
		o := Options{Dir: t.TempDir(), SegmentSize: 64 << 10, checkInterval: time.Hour}
		l := open(t, o)
		produce(t, l, 1, 1)
		path := l.fs.Path(segmentName(1))
		older, err := os.ReadFile(path)
		noError(t, err)
		produce(t, l, 1, 35) // into the second block
		if restart {
			noError(t, l.Close())
			l = open(t, o)
			produce(t, l, 1, 1)
		} else {
			l.checkFiles()
		}
		noError(t, l.Err())
		noError(t, os.WriteFile(path, older, 0o600))
		produce(t, l, 1, 1)
		wantFailure(t, l.Close(), "overwritten")
	}
}

// TestOrdinaryWriteIsSynced: a write that the Appender declines still needs its fdatasync.
func TestOrdinaryWriteIsSynced(t *testing.T) {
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
		t.Skip("direct writes need ext4 and asynchronous I/O")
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
