package ssd

import (
	"math/bits"
	"sync"

	"weensydb/internal/disk"
)

// A buffer is memory for direct I/O.
type buffer struct{ bytes []byte }

// pools holds unused buffers by size, from one block to 8 MiB in powers of two.
var pools [12]sync.Pool

func poolOf(size int) int { return bits.Len(uint(size-1) / disk.DirectBlock) }

// newBuffer returns at least size bytes, with arbitrary content.
func newBuffer(size int) *buffer {
	if i := poolOf(size); i < len(pools) {
		if b, ok := pools[i].Get().(*buffer); ok {
			return b
		}
		size = disk.DirectBlock << i
	}
	return &buffer{disk.Aligned(roundUp(size, disk.DirectBlock))}
}

func (b *buffer) free() {
	if i := poolOf(len(b.bytes)); i < len(pools) {
		pools[i].Put(b)
	}
}

func roundUp(n, block int) int { return (n + block - 1) / block * block }
