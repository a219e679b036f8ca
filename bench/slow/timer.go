//go:build linux

package slow

import (
	"os"
	"time"

	"golang.org/x/sys/unix"
)

// A Timer lets one goroutine sleep with the precision of the kernel, without blocking a thread.
// In an idle process, the runtime's timers round up to a millisecond.
type Timer struct {
	fd   int
	file *os.File // fd, in the runtime's poller
}

// NewTimer returns a Timer, which must be closed.
func NewTimer() (*Timer, error) {
	fd, err := unix.TimerfdCreate(unix.CLOCK_MONOTONIC, unix.TFD_NONBLOCK|unix.TFD_CLOEXEC)
	if err != nil {
		return nil, os.NewSyscallError("timerfd_create", err)
	}
	return &Timer{fd, os.NewFile(uintptr(fd), "timerfd")}, nil
}

// SleepUntil returns when end has passed.
func (t *Timer) SleepUntil(end time.Time) error {
	left := time.Until(end)
	if left <= 0 {
		return nil
	}
	setting := unix.ItimerSpec{Value: unix.NsecToTimespec(int64(left))}
	if err := unix.TimerfdSettime(t.fd, 0, &setting, nil); err != nil {
		return os.NewSyscallError("timerfd_settime", err)
	}
	var expirations [8]byte
	_, err := t.file.Read(expirations[:])
	return err
}

// Close releases the timer.
func (t *Timer) Close() { t.file.Close() }
