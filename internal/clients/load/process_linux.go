package load

import (
	"time"

	"golang.org/x/sys/unix"
)

// exactProcessorTime reads a process's CPU-time clock, as clock_getcpuclockid(3) names it.
func exactProcessorTime(pid int) (time.Duration, bool) {
	var t unix.Timespec
	err := unix.ClockGettime(int32(^pid<<3|2), &t)
	return time.Duration(t.Nano()), err == nil
}
