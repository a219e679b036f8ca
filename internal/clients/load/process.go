package load

import (
	"context"
	"time"

	"github.com/prometheus/procfs"

	"weensydb/internal/base/chans"
)

// Jiffy is the unit of processor times in /proc: USER_HZ, 100 on every Linux that
// Go runs on.
const Jiffy = 10 * time.Millisecond

// ProcessorTime returns what a process has used so far, user and system, with the children
// that it has waited for. It fails where there is no such process, or no /proc.
func ProcessorTime(pid int) (time.Duration, error) {
	process, err := procfs.NewProc(pid)
	if err != nil {
		return 0, err
	}
	stat, err := process.Stat()
	own, ok := exactProcessorTime(pid)
	if !ok {
		own = time.Duration(stat.UTime+stat.STime) * Jiffy
	}
	return own + time.Duration(stat.CUTime+stat.CSTime)*Jiffy, err
}

// bytesWritten returns what a process and the children that it has waited for have written to disk, or 0
// if the system does not tell.
func bytesWritten(pid int) int64 {
	process, err := procfs.NewProc(pid)
	if err != nil {
		return 0
	}
	counts, _ := process.IO()
	return int64(counts.WriteBytes)
}

// awaitDisk waits until a process has stopped writing, so that a snapshot which a fill has caused is not
// measured. It gives up after 10 seconds, because the server may have other clients.
func awaitDisk(ctx context.Context, pid int) {
	ctx, cancel := context.WithTimeout(ctx, 10*time.Second)
	defer cancel()
	for {
		before := bytesWritten(pid)
		if before == 0 || !chans.Sleep(ctx, 500*time.Millisecond) || bytesWritten(pid) == before {
			return
		}
	}
}
