//go:build !amd64 && !arm64

package cpucache

// Prefetch does nothing on this architecture.
func Prefetch(*byte) {}

// Prefetch3 does nothing on this architecture.
func Prefetch3(*byte) {}
