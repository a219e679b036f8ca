package wal

import (
	"runtime"
	"testing"
	"testing/synctest"
	"time"

	"weensydb/internal/base/sys/disk"
	"weensydb/internal/testutil"
)

func TestLoneWriter(t *testing.T) {
	const fsync, soon = time.Millisecond, loneGap / 4
	g := &gathering{mode: Always, idle: time.Unix(1, 0)}
	write := func(records, waiting int, gap time.Duration) (lone bool) {
		b := &batch{records: records, began: g.idle.Add(gap)}
		lone = g.hasLoneWriter(b)
		end := b.began.Add(fsync)
		g.done(records, waiting, fsync, end)
		g.idle = end
		return lone
	}
	for name, c := range map[string]struct {
		records, waiting int
		gap              time.Duration
		lone             bool // as far as the start of the batch shows
	}{
		"two records":               {2, 0, soon, false},
		"a pause":                   {1, 0, loneGap, false},
		"a record during the write": {1, 1, soon, true},
	} {
		for i := range loneBatches + 3 {
			if got, want := write(1, 0, soon), i >= loneBatches; got != want {
				t.Fatalf("before %s, batch %d: lone is %t", name, i, got)
			}
		}
		if got := write(c.records, c.waiting, c.gap); got != c.lone {
			t.Errorf("%s: lone is %t", name, got)
		}
		if g.lone != 0 {
			t.Fatalf("%s has not ended the series", name)
		}
	}
}

// TestLoneWriterSetsBlocking runs in virtual time, where a sequential writer is fast enough on any machine.
func TestLoneWriterSetsBlocking(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const records = 3 * loneBatches
		recovered := 0
		o := Options{Dir: t.TempDir(), SegmentSize: 64 << 10, Mode: Always, OnRecord: func(Record) error {
			recovered++
			return nil
		}}
		l := open(t, o)
		for range records {
			noError(t, l.Sync(l.Append(reserve(t, l, 1), 0, 0, 1, Bytes("x"))))
		}
		noError(t, l.Close())
		if processors := runtime.GOMAXPROCS(0); l.watched.blocking != (processors > 1) {
			t.Errorf("with %d processors, blocking is %t", processors, l.watched.blocking)
		}
		noError(t, open(t, o).Close())
		if recovered != records {
			t.Errorf("recovered %d of %d records", recovered, records)
		}
	})
}

// TestBlockingSync is for the file systems that have no direct writes.
func TestBlockingSync(t *testing.T) {
	w := &watchedDir{dir: newDir(t.TempDir()), direct: true, blocking: true}
	s, err := makeSegment(w.dir, 1, 1, 8<<10, func() bool { return false })
	noError(t, err)
	noError(t, s.file.Close())
	file, err := w.Open(s.name)
	noError(t, err)
	defer file.Close()
	f := file.(*segmentFile)
	f.syncer, f.tried = disk.NewSyncer(f.File), true
	noError(t, overwrite(f, []byte("record"), 100))
	noError(t, f.File.Close())
	if f.Sync() == nil {
		t.Error("Sync has not reached the closed file")
	}
}

func TestLoneWriterMutants(t *testing.T) {
	testutil.CatchMutants(t, ".", []testutil.Mutant{
		{
			Name: "a blocking write is not synced", Test: "TestBlockingSync", File: "direct.go",
			Old: "if f.synced {", New: "if f.synced || active && f.dir.blocking {",
		},
		{
			Name: "several writers count as one", Test: "TestLoneWriter", File: "gather.go",
			Old: "|| waiting > 0 ||", New: "|| waiting > 0 && !active ||",
		},
	})
}
