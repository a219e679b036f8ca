//go:build !linux

package disk

// RemoveGradually only calls unlink.
func RemoveGradually(_ string, unlink func() error, _ func() bool) error { return unlink() }
