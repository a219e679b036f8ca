//go:build unix

// Package rusage reads the CPU time of this process.
package rusage

import (
	"syscall"
	"time"
)

// CPU returns the time spent in user mode and in the kernel, and whether it is known.
func CPU() (user, system time.Duration, ok bool) {
	var u syscall.Rusage
	err := syscall.Getrusage(syscall.RUSAGE_SELF, &u)
	return time.Duration(u.Utime.Nano()), time.Duration(u.Stime.Nano()), err == nil
}
