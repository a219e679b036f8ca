package rusage

import (
	"syscall"
	"time"
)

// CPU returns the time spent in user mode and in the kernel, and whether it is known.
func CPU() (user, system time.Duration, ok bool) {
	var created, exited, k, u syscall.Filetime
	process, err := syscall.GetCurrentProcess()
	if err == nil {
		err = syscall.GetProcessTimes(process, &created, &exited, &k, &u)
	}
	return duration(u), duration(k), err == nil
}

func duration(t syscall.Filetime) time.Duration {
	return (time.Duration(t.HighDateTime)<<32 | time.Duration(t.LowDateTime)) * 100
}
