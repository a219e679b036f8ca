package storage

// totals is a list of numbers in chunks. One slice would be copied whenever it grows, within a step of the replica.
type totals struct {
	chunks  []*[totalsChunk]int64
	dropped uint64 // of the first chunk
	length  uint64
}

const totalsChunk = 1024

func (t *totals) at(i uint64) int64 {
	i += t.dropped
	return t.chunks[i/totalsChunk][i%totalsChunk]
}

// setLast makes element i the last one. i is at most the length.
func (t *totals) setLast(i uint64, total int64) {
	t.length = i + 1
	i += t.dropped
	if i/totalsChunk == uint64(len(t.chunks)) {
		t.chunks = append(t.chunks, new([totalsChunk]int64))
	}
	t.chunks[i/totalsChunk][i%totalsChunk] = total
}

// drop removes the first n elements.
func (t *totals) drop(n uint64) {
	t.length -= n
	n += t.dropped
	clear(t.chunks[:n/totalsChunk])
	t.chunks, t.dropped = t.chunks[n/totalsChunk:], n%totalsChunk
}
