//go:build !linux

package disk

import "os"

// InMemory reports whether f is on tmpfs, which is known only on Linux.
func InMemory(*os.File) bool { return false }

// PunchHole does nothing.
func PunchHole(*os.File, int64, int64) {}
