//go:build linux

package slow

import (
	"cmp"
	"io"
	"os"
	"syscall"
	"time"

	"weensydb/internal/chans"
)

// A Duty is a cycle in which a process runs and is then suspended.
type Duty struct{ Run, Pause time.Duration }

// A Starvation suspends and resumes processes, all at the same times, as a small CPU quota does.
type Starvation struct {
	*helper
	pids []int
}

// Starve subjects processes to a duty cycle until Close, which leaves them running.
func Starve(pids []int, duty Duty) (*Starvation, error) {
	h, err := startHelper(config{Starved: pids, Duty: duty})
	if err != nil {
		return nil, err
	}
	return &Starvation{h, pids}, nil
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

// serveStarvation repeats the cycle until standard input ends.
func serveStarvation(pids []int, duty Duty) error {
	closed := make(chan struct{})
	go func() {
		io.Copy(io.Discard, os.Stdin)
		close(closed)
	}()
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
