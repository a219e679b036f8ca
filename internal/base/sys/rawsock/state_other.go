//go:build !linux

package rawsock

// GaveUp reports false on this system.
func GaveUp(int) bool { return false }

// Backlog reports an empty queue on this system.
func Backlog(int) (queued, limit int) { return 0, 0 }

// SetBacklog does nothing on this system.
func SetBacklog(fd, limit int) {}
