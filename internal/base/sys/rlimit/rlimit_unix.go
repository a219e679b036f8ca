//go:build unix

// Package rlimit reads the resource limits of this process.
package rlimit

import "syscall"

// Descriptors returns how many descriptors the process may open, or 0 if
// that is not known. The runtime has raised the soft limit to the hard one.
func Descriptors() int {
	var l syscall.Rlimit
	if err := syscall.Getrlimit(syscall.RLIMIT_NOFILE, &l); err != nil {
		return 0
	}
	return int(min(uint64(l.Cur), 1<<30))
}
