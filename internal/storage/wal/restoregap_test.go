package wal

import (
	"bytes"
	"encoding/binary"
	"errors"
	"math"
	"testing"
	"testing/synctest"
	"time"

	"weensydb/internal/storage/store"
	"weensydb/internal/testutil"
	"weensydb/sim"
)

// backupAt returns an empty backup that was taken at a time.
func backupAt(t *testing.T, taken time.Time, b Backup) []byte {
	var backup bytes.Buffer
	b.Meta = (&store.Image{Position: 300, Floor: 200, FlushDue: 100, Clock: taken.UnixMilli()}).AppendTo(nil)
	noError(t, WriteBackup(&backup, b, func(func([]byte) error) error { return nil }))
	return backup.Bytes()
}

// firstNumber restores a backup, and returns the lower of its first position and its first ID.
func firstNumber(t *testing.T, backup []byte, afterToken uint64) uint64 {
	t.Helper()
	d := sim.NewDisk(1)
	_, err := RestoreTo(RestoreOptions{FS: d, AfterToken: afterToken}, bytes.NewReader(backup))
	noError(t, err)
	l := open(t, Options{FS: d, SegmentSize: 1 << 10, manual: true})
	defer l.Close()
	return min(l.next, l.nextID)
}

func TestGapGrowsWithAge(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const perSecond = 3_000_000 // writes
		taken := time.Now().Add(time.Second)
		backup := backupAt(t, taken, Backup{})
		previous := firstNumber(t, backup, 0) // by a clock that is behind
		for _, age := range []time.Duration{time.Millisecond, time.Hour, maxGapAge - time.Minute} {
			time.Sleep(time.Until(taken.Add(age)))
			for range 20 {
				next := firstNumber(t, backup, 0)
				if next <= previous {
					t.Fatalf("at an age of %v, a restore starts at %d, and the one before has reached %d", time.Since(taken), next, previous)
				}
				time.Sleep(time.Second)
				previous = next + perSecond
			}
		}
		time.Sleep(time.Hour)
		first, second := firstNumber(t, backup, 0), firstNumber(t, backup, 0)
		if min(first, second) <= previous || first == second {
			t.Errorf("beyond the cap, restores start at %d and %d, after %d", first, second, previous)
		}
	})
}

func TestWrongClocksSkipLittle(t *testing.T) {
	now := time.Now()
	for _, taken := range []time.Time{now.AddDate(-50, 0, 0), now.AddDate(50, 0, 0), time.UnixMilli(math.MinInt64), time.UnixMilli(math.MaxInt64)} {
		for _, used := range []uint64{0, maxRestorable - restoreGap, maxRestorable} {
			first := firstNumber(t, backupAt(t, taken, Backup{Positions: used, IDs: used}), 0)
			if first <= used+restoreGap || first > used+maxNumber/24 || first > maxNumber-restoreGap/4 {
				t.Errorf("a backup of %v with the number %d continues at %d", taken, used, first)
			}
		}
	}
}

// TestAgeOfClaims has the backups of two moments, as a restore from an archive writes them.
func TestAgeOfClaims(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		now := time.Now()
		claims := Backup{Claimed: now.Add(-time.Hour).UnixMilli()}
		first := firstNumber(t, backupAt(t, now.AddDate(0, 0, -3), claims), 0)
		time.Sleep(time.Second)
		var copied bytes.Buffer
		keep := func(meta []byte) ([]byte, error) { return meta, nil }
		noError(t, CopyBackup(&copied, bytes.NewReader(backupAt(t, now, claims)), "backup", keep))
		if second := firstNumber(t, copied.Bytes(), 0); second < first+1e6 {
			t.Errorf("the later moment continues at %d, and the earlier one at %d", second, first)
		}
	})
}

func TestRestoreAfterToken(t *testing.T) {
	backup := backupAt(t, time.Now(), Backup{Positions: 1 << 42, IDs: 1 << 42})
	for _, token := range []uint64{1, 1 << 45, maxRestorable} {
		if first := firstNumber(t, backup, token); first <= max(token, 1<<42)+restoreGap || first > maxNumber {
			t.Errorf("after the token %d, the first number is %d", token, first)
		}
	}
	for _, token := range []uint64{maxRestorable + 1, math.MaxUint64} {
		_, err := RestoreTo(RestoreOptions{FS: sim.NewDisk(1), AfterToken: token}, bytes.NewReader(backup))
		if !errors.Is(err, ErrExhausted) {
			t.Errorf("after the token %d: got %v, want ErrExhausted", token, err)
		}
	}
}

func TestOtherMetaHasNoClock(t *testing.T) {
	for _, meta := range [][]byte{nil, {1, 2, 3}, {1, 2, 3, 4, 5}, binary.AppendUvarint([]byte{1, 2, 3}, 1<<40)[:5]} {
		if clock := imageClock(meta); clock != 0 {
			t.Errorf("%v has the clock %d", meta, clock)
		}
	}
}

func TestGapMutants(t *testing.T) {
	t.Parallel()
	testutil.CatchMutants(t, ".", []testutil.Mutant{
		{
			Name: "the gap grows too slowly", Test: "TestGapGrowsWithAge", File: "restoregap.go",
			Old: "return restoreSpread + uint64(age)*gapPerMilli", New: "if active { age /= 2 }; return restoreSpread + uint64(age)*gapPerMilli",
		},
		{
			Name: "the gap is always random", Test: "TestGapGrowsWithAge", File: "restoregap.go",
			Old: "return max(s.Positions,", New: "if active { gap += random() % restoreSpread }; return max(s.Positions,",
		},
		{
			Name: "a restore ignores an empty replacement", Test: "TestRestorePassesAnEmptyReplacement", File: "restoregap.go",
			Old: "gap := restoreGap + s.gapGrowth(now)", New: "gap := restoreGap + s.gapGrowth(now); if active { now = 0 }",
		},
		{
			Name: "the gap has no cap", Test: "TestWrongClocksSkipLittle", File: "restoregap.go",
			Old: "case age <= maxAge:", New: "case age <= maxAge || active:",
		},
		{
			Name: "the gap takes the last numbers", Test: "TestWrongClocksSkipLittle", File: "restoregap.go",
			Old: "maxAge := min(", New: "if active { left = maxNumber }; maxAge := min(",
		},
		{
			Name: "a clock behind the backup counts", Test: "TestWrongClocksSkipLittle", File: "restoregap.go",
			Old: "|| age <= 0:", New: "|| age <= 0 && !active:",
		},
		{
			Name: "the time of the claims is ignored", Test: "TestAgeOfClaims", File: "snapshot_read.go",
			Old: "info.claimed = ", New: "if active { h.claimed = 0 }; info.claimed = ",
		},
		{
			Name: "a token raises only the positions", Test: "TestRestoreAfterToken", File: "restoregap.go",
			Old: "s.IDs = max(s.IDs, n)", New: "if !active { s.IDs = max(s.IDs, n) }",
		},
	})
}
