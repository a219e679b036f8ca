package wal

import (
	"errors"
	"io"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"weensydb/internal/base/idle"
	"weensydb/internal/testutil"
	"weensydb/sim"
)

// cowDisk simulates a copy-on-write disk: when it is full, every write fails.
type cowDisk struct {
	*sim.Disk
	low, full, syncFails atomic.Bool
	pace                 *idle.Pace
}

// withCOWLog runs test, in virtual time, on a log with one record.
func withCOWLog(t *testing.T, test func(t *testing.T, d *cowDisk, l *Log)) {
	synctest.Test(t, func(t *testing.T) {
		d := &cowDisk{Disk: sim.NewDisk(1), pace: idle.NewPace()}
		d.Refuse = func(op, _ string) error {
			if op == "write" && d.full.Load() || op == "sync" && d.syncFails.Swap(false) {
				return syscall.ENOSPC
			}
			return nil
		}
		l := d.open(t)
		produce(t, l, 1, 1)
		awaitSpare(t, l)
		test(t, d, l)
	})
}

func (d *cowDisk) open(t *testing.T) *Log {
	l := open(t, Options{FS: d.Disk, SegmentSize: 4 << 10, Pace: d.pace, freeSpace: func() int64 {
		if d.low.Load() {
			return 0
		}
		return 1 << 30
	}})
	t.Cleanup(func() { l.Close() })
	return l
}

func awaitVerdict(t *testing.T, l *Log, payload int, want Verdict) {
	t.Helper()
	testutil.Eventually(t, "verdict "+want.String(), func() bool {
		r, v := l.Reserve(payload, 0)
		l.Release(r)
		return v == want
	})
}

func appendByte(t *testing.T, l *Log) uint64 { return l.Append(reserve(t, l, 1), 0, 0, 0, Bytes{1}) }

func TestLowSpaceRefusesRecords(t *testing.T) {
	withCOWLog(t, func(t *testing.T, d *cowDisk, l *Log) {
		d.low.Store(true)
		awaitVerdict(t, l, 1, Full)
		d.low.Store(false)
		awaitVerdict(t, l, 1, OK)
	})
}

func TestFirstRecordAfterRestSeesCurrentSpace(t *testing.T) {
	withCOWLog(t, func(t *testing.T, d *cowDisk, l *Log) {
		d.pace.Rest()
		for _, want := range []Verdict{Full, OK} {
			d.low.Store(want == Full)
			time.Sleep(time.Second)
			l.CheckSpace()
			r, got := l.Reserve(1, 0)
			l.Release(r)
			if got != want {
				t.Errorf("got the verdict %v, want %v", got, want)
			}
		}
	})
}

func TestWriteWaitsForSpace(t *testing.T) {
	withCOWLog(t, func(t *testing.T, d *cowDisk, l *Log) {
		d.full.Store(true)
		position := appendByte(t, l)
		awaitVerdict(t, l, 1, Full)
		time.Sleep(time.Minute)
		if err := l.Sync(position); !errors.Is(err, syscall.ENOSPC) || l.Err() != nil || l.Stable() >= position {
			t.Fatalf("Sync: %v, Err: %v, stable: %d", err, l.Err(), l.Stable())
		}
		noError(t, l.StreamSnapshot(io.Discard, func(func([]byte) error) (uint64, []byte, error) { return position, nil, nil }))
		d.full.Store(false)
		awaitVerdict(t, l, 1, OK)
		waitStable(l, position)

		d.full.Store(true)
		appendByte(t, l)
		if err := l.Close(); !errors.Is(err, syscall.ENOSPC) {
			t.Errorf("Close with an unwritten record: %v", err)
		}
		d.Disk = d.Crash()
		if last := d.open(t).Recovery().Last; last != position {
			t.Errorf("recovered up to %d, want %d", last, position)
		}
	})
}

func TestFailedSyncIsFinalOnCopyOnWrite(t *testing.T) {
	withCOWLog(t, func(t *testing.T, d *cowDisk, l *Log) {
		d.syncFails.Store(true)
		appendByte(t, l)
		awaitVerdict(t, l, 1, Broken)
	})
}

func TestOpenWithoutSpace(t *testing.T) {
	for _, torn := range []bool{false, true} {
		withCOWLog(t, func(t *testing.T, d *cowDisk, l *Log) {
			if torn {
				noError(t, overwrite(l.segment.file, []byte("torn"), 2000))
				d.full.Store(true) // so the stop is not recorded as clean
			}
			noError(t, l.Close())
			d.full.Store(true)
			noError(t, d.open(t).Close())
			l = d.open(t)
			if _, v := l.Reserve(1, 0); v != Full || torn != (l.Recovery().Cut.Bytes > 0) {
				t.Fatalf("verdict %v, %+v", v, l.Recovery())
			}
			d.full.Store(false)
			awaitVerdict(t, l, 1, OK)
			produce(t, l, 1, 1)
			d.Disk = d.Crash()
			if r := d.open(t).Recovery(); r.Records != 2 || r.Cut.Bytes > 0 {
				t.Errorf("%+v", r)
			}
		})
	}
}
