package testutil

import (
	"time"

	"weensydb/internal/base/sys/rusage"
)

// CPUTime returns how long the process has computed, or 0 where the system does not tell.
func CPUTime() time.Duration {
	user, system, _ := rusage.CPU()
	return user + system
}
