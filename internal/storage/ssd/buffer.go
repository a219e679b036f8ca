package ssd

import (
	"unsafe"

	"weensydb/internal/base/bufpool"
	"weensydb/internal/base/sys/disk"
)

// A buffer is memory for direct I/O.
type buffer struct{ bytes []byte }

// maxPooled is the largest buffer that is rounded up to a power of two and reused.
const maxPooled = 8 << 20

// bufferSize returns the length of a buffer for size bytes.
func bufferSize(size int) int {
	size = roundUp(size, disk.DirectBlock)
	if size > maxPooled {
		return size
	}
	return bufpool.Size(size)
}

// newBuffer returns bufferSize(size) bytes, with arbitrary content. The caller holds s.mu.
func (s *Store) newBuffer(size int) *buffer {
	size = bufferSize(size)
	if size <= maxPooled {
		spare := s.readLimit + s.writeLimit - s.mixed.buffered - int64(size)
		for _, f := range s.files {
			spare -= f.budget.buffered + f.streams[spillStream].pending
		}
		b := s.pool.Get(size, func() int64 { return spare })[:size]
		// The runtime aligns allocations of these sizes, but does not promise it.
		if uintptr(unsafe.Pointer(&b[0]))%disk.DirectBlock == 0 {
			return &buffer{b}
		}
	}
	return &buffer{disk.Aligned(size)[:size:size]}
}

func (s *Store) freeBuffer(b *buffer) {
	if len(b.bytes) <= maxPooled {
		s.pool.Put(b.bytes)
	}
}

func roundUp(n, block int) int { return (n + block - 1) / block * block }
