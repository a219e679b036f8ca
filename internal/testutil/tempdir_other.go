//go:build !linux

package testutil

// TempDirsInMemory does nothing.
func TempDirsInMemory() {}
