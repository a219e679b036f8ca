// Package errno recognizes errors of sockets and pipes on every system. On Windows, constants such as
// syscall.ECONNRESET exist, but no system call returns them.
package errno

import (
	"errors"
	"slices"
	"syscall"
)

// Is reports whether err is one of the given POSIX errors, or this system's equivalent.
func Is(err error, targets ...syscall.Errno) bool {
	matches := func(number syscall.Errno) bool { return errors.Is(err, number) }
	for _, target := range targets {
		if matches(target) || slices.ContainsFunc(equivalents[target], matches) {
			return true
		}
	}
	return false
}
