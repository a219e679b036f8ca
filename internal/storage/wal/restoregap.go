package wal

import (
	"time"

	"weensydb/internal/base/binread"
)

const (
	// restoreGap is the least that a restore skips. The original server may have issued numbers after the
	// backup, and clients may still have them.
	restoreGap = 1 << 40

	// The gap grows by gapPerMilli for each millisecond of a backup's age, up to maxGapAge. That is faster than a
	// database issues numbers, so a restore passes the numbers of earlier restores of the same backup. At
	// maxGapAge, a restore uses 4% of all numbers.
	gapPerMilli = 4000
	maxGapAge   = 30 * 24 * time.Hour

	// restoreSpread bounds a random addition where the age does not tell two restores apart. Without it, they
	// would issue the same CAS tokens.
	restoreSpread = 1 << 31
)

// RestoredNumbers returns the position and the ID after which a restore of the backup continues, if it
// happens now. If s is from ReadSnapshot or VerifySnapshot, they grow by 4 million for each second of the backup's
// age, for 30 days. The position also passes those of an empty database that has served in the meantime.
func (s *SnapshotInfo) RestoredNumbers() (position, id uint64) {
	now := time.Now().UnixMilli()
	gap := restoreGap + s.gapGrowth(now)
	return max(s.Positions, clockPosition(now)) + gap, s.IDs + gap
}

// gapGrowth returns what a restore at a time in Unix ms skips beyond restoreGap. Its three ranges are disjoint,
// so the result rises from one to the next.
func (s *SnapshotInfo) gapGrowth(now int64) uint64 {
	// A wrong clock must not use up the last numbers.
	left := maxRestorable - min(max(s.Positions, s.IDs), maxRestorable)
	maxAge := min(maxGapAge.Milliseconds(), int64(left/2/gapPerMilli))
	switch age := now - s.claimed; {
	case s.claimed <= 0 || age <= 0:
		return random() % restoreSpread
	case age <= maxAge:
		return restoreSpread + uint64(age)*gapPerMilli
	default:
		return restoreSpread + uint64(maxAge)*gapPerMilli + random()%restoreSpread
	}
}

// claim raises the numbers that may have been issued to at least n.
func (s *SnapshotInfo) claim(n uint64) {
	s.Positions = max(s.Positions, n)
	s.IDs = max(s.IDs, n)
}

// imageClock returns the Clock of a meta that is a store.Image, or 0.
func imageClock(meta []byte) int64 {
	r := binread.Reader{Rest: meta}
	for range 3 { // Position, Floor and FlushDue
		r.Uvarint()
	}
	clock := r.Uvarint()
	if r.Bad || r.More() {
		return 0
	}
	return int64(clock)
}
