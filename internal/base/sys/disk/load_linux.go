package disk

import (
	"time"

	"golang.org/x/sys/unix"
)

// loadPeriod is the shortest time over which a processLoad averages.
const loadPeriod = 20 * time.Millisecond

// A processLoad follows the CPU time of the process. The zero value is ready for use.
type processLoad struct {
	sampled time.Time
	used    time.Duration // until then
	light   bool
}

// isLight reports whether the process has recently used less than a quarter of one CPU.
func (p *processLoad) isLight(now time.Time, cpuTime func() time.Duration) bool {
	if elapsed := now.Sub(p.sampled); elapsed >= loadPeriod {
		used := cpuTime()
		p.light = !p.sampled.IsZero() && used-p.used < elapsed/4
		p.sampled, p.used = now, used
	}
	return p.light
}

func processTime() time.Duration {
	var used unix.Timespec
	unix.ClockGettime(unix.CLOCK_PROCESS_CPUTIME_ID, &used) // every kernel has this clock
	return time.Duration(used.Nano())
}
