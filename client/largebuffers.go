package client

import (
	"math"

	"weensydb/internal/base/bufpool"
)

// largeBuffers holds the memory for large requests, which neither a call nor a connection keeps.
var largeBuffers bufpool.Pool

const (
	// maxPooled is the largest buffer in largeBuffers, in bytes.
	maxPooled = 4 << 20

	// lineRoom is enough for the line of a request, or for a stamp, in bytes.
	lineRoom = 512
)

// reserveLarge returns buf with space for a line and n bytes, if they are many. Otherwise append grows it.
func reserveLarge(buf []byte, n int) []byte {
	need := len(buf) + lineRoom + n
	if n <= maxKept || need <= cap(buf) || need > maxPooled {
		return buf
	}
	unlimited := func() int64 { return math.MaxInt64 }
	return append(largeBuffers.Get(need, unlimited), buf...)
}

// recycleLarge takes a buffer that is too large to keep. Nothing may refer to it any more.
func recycleLarge(buf []byte) {
	if cap(buf) <= maxPooled && cap(buf) == bufpool.Size(cap(buf)) {
		largeBuffers.Put(buf)
	}
}
