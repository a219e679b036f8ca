package load

import (
	"time"

	"github.com/prometheus/procfs"
)

// Jiffy is the unit of processor times in /proc: USER_HZ, 100 on every Linux that
// Go runs on.
const Jiffy = 10 * time.Millisecond

// ProcessorTime returns what a process has used so far, user and system. It fails
// where there is no such process, or no /proc.
func ProcessorTime(pid int) (time.Duration, error) {
	process, err := procfs.NewProc(pid)
	if err != nil {
		return 0, err
	}
	if exact, ok := exactProcessorTime(pid); ok {
		return exact, nil
	}
	stat, err := process.Stat()
	return time.Duration(stat.UTime+stat.STime) * Jiffy, err
}
