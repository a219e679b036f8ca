package uptime

import (
	"time"

	"golang.org/x/sys/unix"
)

// Now returns the time since the machine started. On macOS, CLOCK_MONOTONIC_RAW includes sleep.
func Now() time.Duration {
	var now unix.Timespec
	if err := unix.ClockGettime(unix.CLOCK_MONOTONIC_RAW, &now); err != nil {
		panic("cannot read CLOCK_MONOTONIC_RAW: " + err.Error())
	}
	return time.Duration(now.Nano())
}
