package wal

import (
	"time"
)

// A new database takes its first position from the clock. It then issues higher tokens than a lost one that it
// replaces, unless that one has used positions faster than the clock, or has skipped some in a restore.
const (
	lowestClockPosition = 1 << 40
	positionsPerMilli   = 50

	// A clock outside of these times, in Unix ms, counts as wrong. At the end, it has used 28% of all positions.
	clockBegin = 1767225600_000 // 2026-01-01
	clockEnd   = 3345062400_000 // 2076-01-01
)

// clockPosition returns the position for a time in Unix ms, or 0 if the clock is wrong.
func clockPosition(now int64) uint64 {
	if now < clockBegin || now >= clockEnd {
		return 0
	}
	return lowestClockPosition + uint64(now-clockBegin)*positionsPerMilli
}

// StartPosition returns the position after which a database begins if it is created now. It is far above 0. With a
// wrong clock, it is random, and lower than with any correct one. Tests replace the function; see dbtest.StartAtZero.
var StartPosition = startPosition

func startPosition(now time.Time) uint64 {
	if position := clockPosition(now.UnixMilli()); position != 0 {
		return position
	}
	const half = lowestClockPosition / 2
	return half + random()%half
}
