package main

import (
	"os"
	"time"

	"weensydb/internal/storage/wal"
)

// From 0.8.0 on, a new database takes its first position from the clock, but the workload names tokens and message
// numbers. generate.sh therefore adds this file to both the generator and the program. Their databases then begin
// at 0, like those that an earlier release has created, unless clockVariable is set.
const clockVariable = "GENERATE_FROM_CLOCK"

func init() {
	if os.Getenv(clockVariable) == "" {
		wal.StartPosition = func(time.Time) uint64 { return 0 }
	}
}
