//go:build !linux

package bufpool

// discard reports false, which leaves the buffer to the garbage collector.
func discard([]byte) bool { return false }
