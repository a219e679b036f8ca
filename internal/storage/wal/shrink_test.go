package wal

import (
	"slices"
	"testing"

	"weensydb/internal/testutil"
	"weensydb/sim"
)

// appendSmall appends records of 100 bytes, and returns the position of the last.
func appendSmall(t *testing.T, l *Log, count int) (position uint64) {
	for range count {
		r, v := l.Reserve(100, 0)
		if v != OK {
			t.Fatal(v)
		}
		position = l.Append(r, 0, 0, 0, Bytes(make([]byte, 100)))
		l.step()
		provide(l)
	}
	return position
}

// emptiedLog returns a log with segments of the full size, after an empty snapshot of so many records.
func emptiedLog(t *testing.T, d *sim.Disk, records int) *Log {
	l := growingLog(t, d)
	position := appendSmall(t, l, records)
	w, err := l.CreateSnapshot()
	testutil.Must(t, err)
	testutil.Must(t, w.Commit(position, nil))
	return l
}

func wantSegments(t *testing.T, d *sim.Disk, want ...int) {
	t.Helper()
	if got := segmentSizes(t, d); !slices.Equal(got, want) {
		t.Fatalf("segments of %v KiB, want %v", got, want)
	}
}

func TestSpareShrinks(t *testing.T) {
	for name, c := range map[string]struct {
		records int
		before  func(*Log, *sim.Disk)
		spare   int
	}{
		"after a snapshot":         {300, func(*Log, *sim.Disk) {}, 1},
		"not after a long log":     {1000, func(*Log, *sim.Disk) {}, 24},
		"not on a full disk":       {300, func(_ *Log, d *sim.Disk) { d.SetCapacity(d.Used()) }, 24},
		"not if it holds reserved": {300, func(l *Log, _ *sim.Disk) { l.Reserve(20<<10, 0) }, 24},
	} {
		t.Run(name, func(t *testing.T) {
			d := sim.NewDisk(1)
			l := emptiedLog(t, d, c.records)
			defer l.Close()
			c.before(l, d)
			l.shrinkSpare()
			wantSegments(t, d, 24, c.spare)
			appendSmall(t, l, 20)
		})
	}
}

// On a copy-on-write disk, the writer needs the free space that even a failed attempt would take.
func TestSpareShrinksOnlyIfItsSuccessorFits(t *testing.T) {
	for free, spare := range map[int64]int{1<<10 - 1: 24, 1 << 10: 1} {
		d := sim.NewDisk(1)
		l := emptiedLog(t, d, 300)
		l.options.freeSpace = func() int64 { return free }
		l.shrinkSpare()
		wantSegments(t, d, 24, spare)
		l.options.freeSpace = nil
		testutil.Must(t, l.Close())
	}
}

func TestCrashWhileSpareShrinks(t *testing.T) {
	for seed := range uint64(48) {
		d := sim.NewDisk(seed)
		l := emptiedLog(t, d, 300)
		d.CrashAfter(int(seed % 12))
		l.shrinkSpare()
		want := 200
		if !d.Crashed() {
			d.CrashAfter(-1)
			appendSmall(t, l, 200)
			want += 200
		}
		d = d.Crash()
		l.Close() // it fails

		l = growingLog(t, d)
		appendSmall(t, l, 200)
		testutil.Must(t, l.Close())
		found := 0
		open(t, Options{FS: d, OnRecord: func(Record) error {
			found++
			return nil
		}}).Close()
		if found != want {
			t.Fatalf("seed %d: %d records, want %d", seed, found, want)
		}
	}
}
