package disk

import "unsafe"

// DirectBlock is the alignment of direct I/O, in bytes.
const DirectBlock = 4 << 10

// Aligned returns a buffer that begins at a multiple of DirectBlock.
func Aligned(size int) []byte {
	b := make([]byte, size+DirectBlock)
	skip := int(-uintptr(unsafe.Pointer(&b[0])) % DirectBlock)
	return b[skip : skip+size]
}
