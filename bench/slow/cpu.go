//go:build linux

package slow

import (
	"cmp"
	"io"
	"os"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"weensydb/internal/base/chans"
)

// A Duty is a cycle in which a process runs and is then suspended.
type Duty struct{ Run, Pause time.Duration }

// A Starvation suspends and resumes processes, as a small CPU quota does.
type Starvation struct {
	*helper
	pids []int
}

// Starve subjects processes to a duty cycle until Close, which leaves them running.
func Starve(pids []int, duty Duty) (*Starvation, error) {
	return startStarvation(config{Starved: pids, Duty: duty})
}

// LimitCPU suspends each process whenever it has used its quota, a fraction of a core, until Close. Unlike with a
// duty cycle, a process loses nothing by waiting for a disk or for another process.
func LimitCPU(pids []int, quota float64) (*Starvation, error) {
	return startStarvation(config{Starved: pids, Quota: quota})
}

func startStarvation(c config) (*Starvation, error) {
	h, err := startHelper(c)
	if err != nil {
		return nil, err
	}
	return &Starvation{h, c.Starved}, nil
}

// Prioritize gives the helper a real-time priority, and the processes the highest ordinary one, which needs
// root. Otherwise other processes take a part of the short times in which they run.
func (s *Starvation) Prioritize() error {
	err := s.helper.Prioritize()
	for _, pid := range s.pids {
		err = cmp.Or(err, Favor(pid))
	}
	return err
}

// endOfInput returns a channel that is closed when standard input ends.
func endOfInput() <-chan struct{} {
	closed := make(chan struct{})
	go func() {
		io.Copy(io.Discard, os.Stdin)
		close(closed)
	}()
	return closed
}

// serveStarvation repeats the cycle until standard input ends.
func serveStarvation(pids []int, duty Duty) error {
	closed := endOfInput()
	signalAndWait := func(signal syscall.Signal, d time.Duration) {
		for _, pid := range pids {
			syscall.Kill(pid, signal) // its owner notices if it has exited
		}
		blockUntil(time.Now().Add(d))
	}
	for !chans.IsClosed(closed) {
		signalAndWait(syscall.SIGSTOP, duty.Pause)
		signalAndWait(syscall.SIGCONT, duty.Run)
	}
	return nil
}

const (
	quotaPeriod = 50 * time.Millisecond
	quotaPoll   = 500 * time.Microsecond
)

// serveQuota grants CPU time in each period until standard input ends. An overdraft counts against the next.
func serveQuota(pids []int, quota float64) error {
	grant := time.Duration(quota * float64(quotaPeriod))
	limits := map[int]time.Duration{} // the CPU time at which a process is suspended
	for _, pid := range pids {
		limits[pid] = cpuTime(pid)
		defer syscall.Kill(pid, syscall.SIGCONT)
	}
	for closed := endOfInput(); !chans.IsClosed(closed); {
		end := time.Now().Add(quotaPeriod)
		running := map[int]bool{}
		for _, pid := range pids {
			used := cpuTime(pid)
			limits[pid] = min(limits[pid], used) + grant
			if used < limits[pid] {
				running[pid] = true
				syscall.Kill(pid, syscall.SIGCONT)
			} else {
				syscall.Kill(pid, syscall.SIGSTOP)
			}
		}
		for len(running) > 0 && time.Now().Before(end) {
			blockUntil(time.Now().Add(quotaPoll))
			for pid := range running {
				if cpuTime(pid) >= limits[pid] {
					delete(running, pid)
					syscall.Kill(pid, syscall.SIGSTOP)
				}
			}
		}
		blockUntil(end)
	}
	return nil
}

// cpuTime returns the CPU time of a process, or 0 if it has exited.
func cpuTime(pid int) time.Duration {
	clock := int32(^pid<<3 | 2) // as clock_getcpuclockid(3) computes it
	var used unix.Timespec
	unix.ClockGettime(clock, &used)
	return time.Duration(used.Nano())
}
