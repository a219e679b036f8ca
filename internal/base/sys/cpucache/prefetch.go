//go:build amd64 || arm64

// Package cpucache loads memory into the CPU's cache ahead of its use.
package cpucache

// Prefetch begins to load the cache line at p. Unlike a read, it does not hold up the instructions that follow.
//
//go:noescape
func Prefetch(p *byte)

// Prefetch3 is Prefetch for that line and the next two, which need not be mapped.
//
//go:noescape
func Prefetch3(p *byte)
