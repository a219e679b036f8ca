//go:build linux

package slow

import (
	"os"
	"syscall"
	"time"
	"unsafe"

	"golang.org/x/sys/unix"
)

// A Timer lets one goroutine sleep with the precision of the kernel, without blocking a thread.
// In an idle process, the runtime's timers round up to a millisecond.
// Its system calls bypass the scheduler, for the reason given in package rawsock.
type Timer struct {
	file *os.File // a timerfd, in the runtime's poller
	raw  syscall.RawConn
}

// NewTimer returns a Timer, which must be closed.
func NewTimer() (*Timer, error) {
	fd, err := unix.TimerfdCreate(unix.CLOCK_MONOTONIC, unix.TFD_NONBLOCK|unix.TFD_CLOEXEC)
	if err != nil {
		return nil, os.NewSyscallError("timerfd_create", err)
	}
	file := os.NewFile(uintptr(fd), "timerfd")
	raw, _ := file.SyscallConn() // it fails only for a nil file
	return &Timer{file, raw}, nil
}

// SleepUntil returns when end has passed.
func (t *Timer) SleepUntil(end time.Time) error {
	var errno syscall.Errno
	// The descriptor is never read: the poller is edge-triggered, and setting the timer resets it.
	err := t.raw.Read(func(fd uintptr) (done bool) {
		left := time.Until(end)
		if left <= 0 {
			return true
		}
		setting := unix.ItimerSpec{Value: unix.NsecToTimespec(int64(left))}
		_, _, errno = unix.RawSyscall6(unix.SYS_TIMERFD_SETTIME, fd, 0, uintptr(unsafe.Pointer(&setting)), 0, 0, 0)
		return errno != 0
	})
	if errno != 0 {
		return os.NewSyscallError("timerfd_settime", errno)
	}
	return err
}

// Close releases the timer.
func (t *Timer) Close() { t.file.Close() }
