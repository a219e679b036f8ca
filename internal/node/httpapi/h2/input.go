package h2

import "sync"

// An input holds the bytes of a body that have not been read. It wastes at most one chunk at each end.
type input struct {
	chunks [][]byte
	start  int // of the unread bytes in the first chunk
	size   int
}

// smallInput is the size up to which an input allocates its chunks, instead of taking them from the pool.
const smallInput = 2 << 10

type chunk = [maxFrameSize]byte

var chunks = sync.Pool{New: func() any { return new(chunk) }}

func (in *input) write(p []byte) {
	in.size += len(p)
	for len(p) > 0 {
		last := len(in.chunks) - 1
		if last < 0 || len(in.chunks[last]) == cap(in.chunks[last]) {
			in.chunks = append(in.chunks, in.newChunk())
			last++
		}
		n := min(len(p), cap(in.chunks[last])-len(in.chunks[last]))
		in.chunks[last] = append(in.chunks[last], p[:n]...)
		p = p[n:]
	}
}

func (in *input) newChunk() []byte {
	if in.size <= smallInput {
		return make([]byte, 0, in.size)
	}
	return chunks.Get().(*chunk)[:0]
}

func (in *input) read(p []byte) (n int) {
	for n < len(p) && len(in.chunks) > 0 {
		first := in.chunks[0]
		copied := copy(p[n:], first[in.start:])
		n += copied
		in.start += copied
		if in.start < len(first) {
			break
		}
		if cap(first) == maxFrameSize {
			chunks.Put((*chunk)(first[:maxFrameSize]))
		}
		in.chunks[0] = nil
		in.chunks, in.start = in.chunks[1:], 0
	}
	in.size -= n
	return n
}
