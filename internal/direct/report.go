package direct

import (
	"time"

	"weensydb/internal/counters"
)

// A Reporter returns the statistics of a Server. It checks no rights.
type Reporter interface {
	// Counters returns the totals, and the time at which they were zero.
	Counters() (totals counters.Server, since time.Time)

	// HotKeys returns the most requested keys, hottest first, and the time that they cover.
	HotKeys() (keys []HotKey, window time.Duration)

	// SlowLog returns the slow log, newest first.
	SlowLog() (entries []SlowEntry, threshold time.Duration)
}

// A HotKey is a key with the estimated number of its requests.
type HotKey struct {
	Key      []byte
	Requests int
}

// A SlowEntry describes requests that were timed together.
type SlowEntry struct {
	Number              int
	Ended               time.Time
	Duration, FsyncWait time.Duration
	Requests            uint32
	Commands            []string
	Key                 []byte
	Remote, User        string
}
