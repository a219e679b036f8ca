//go:build !unix

package rlimit

// Descriptors returns 0: the system has no such limit that could be asked.
func Descriptors() int { return 0 }
