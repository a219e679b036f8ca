package wal

import (
	"math"
	"testing"
	"testing/synctest"
	"time"

	"weensydb/sim"
)

func TestStartAppliesOnlyToANewLog(t *testing.T) {
	d := sim.NewDisk(1)
	for _, start := range []uint64{1 << 41, 1 << 42, 0} {
		l := open(t, Options{FS: d, SegmentSize: 1 << 10, Start: start})
		if l.next != 1<<41+1 || l.nextID != 1 {
			t.Errorf("with Start %d, the next position is %d and the next ID %d", start, l.next, l.nextID)
		}
		noError(t, l.Close())
	}
	if _, err := Open(Options{FS: sim.NewDisk(1), Start: maxNumber}); err == nil {
		t.Error("a log begins at the last position")
	}
}

func TestStartFollowsTheClock(t *testing.T) {
	first, last := time.UnixMilli(clockBegin), time.UnixMilli(clockEnd-1)
	if gain := startPosition(first.Add(time.Second)) - startPosition(first); gain != 50_000 {
		t.Errorf("a second adds %d positions", gain)
	}
	if highest := startPosition(last); highest <= startPosition(first) || highest > maxNumber/3 {
		t.Errorf("in %d, a database starts at %d", last.Year(), highest)
	}
	for _, ms := range []int64{math.MinInt64, 0, clockBegin - 1, clockEnd, math.MaxInt64} {
		a, b := startPosition(time.UnixMilli(ms)), startPosition(time.UnixMilli(ms))
		if a == b || min(a, b) < 1<<39 || max(a, b) >= startPosition(first) {
			t.Errorf("with the wrong time %d, two databases start at %d and %d", ms, a, b)
		}
	}
}

// TestRestorePassesAnEmptyReplacement restores the backup of an old database, for which an empty one has stood in.
func TestRestorePassesAnEmptyReplacement(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		time.Sleep(time.Until(time.UnixMilli(clockBegin).AddDate(10, 0, 0)))
		backup := SnapshotInfo{Positions: startPosition(time.UnixMilli(clockBegin)), claimed: time.Now().UnixMilli()}
		replacement := startPosition(time.Now())
		if position, _ := backup.RestoredNumbers(); position < replacement+restoreGap {
			t.Errorf("the restore continues at %d, and the replacement began at %d", position, replacement)
		}
	})
}
