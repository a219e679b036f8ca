package wal

// recentSize is how many bytes at the end of the log stay in memory for a Reader that follows it.
const recentSize = 1 << 20

// recent is a copy of the newest synced batches of one segment. Direct writes bypass the page cache, so a Reader
// that follows the log would otherwise read every batch back from the disk, and delay the next ones.
// Its memory is released once recentSize bytes have been written without a read. Log.mu guards it.
type recent struct {
	ring       []byte // nil, or recentSize bytes; the padding between batches is arbitrary
	segment    uint64
	start, end int64 // offsets in the segment
	unread     int   // bytes that were added since keepRecent
}

// add is called with each synced batch, in order.
func (r *recent) add(segment uint64, offset int64, batch []byte) {
	if r.ring == nil {
		return
	}
	r.unread += len(batch)
	if r.unread > recentSize {
		*r = recent{}
		return
	}
	if r.segment != segment {
		r.segment, r.start = segment, offset
	}
	n := copy(r.ring[offset%recentSize:], batch)
	copy(r.ring, batch[n:])
	r.end = offset + int64(len(batch))
	r.start = max(r.start, r.end-recentSize)
}

// read fills b, or reports that r does not have all of it.
func (r *recent) read(segment uint64, offset int64, b []byte) bool {
	if segment != r.segment || offset < r.start || offset+int64(len(b)) > r.end {
		return false
	}
	n := copy(b, r.ring[offset%recentSize:])
	copy(b[n:], r.ring)
	return true
}

// keepRecent has the next batches kept in memory.
func (l *Log) keepRecent() {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.recent.ring == nil {
		l.recent.ring = make([]byte, recentSize)
	}
	l.recent.unread = 0
}

// A recentFile is the file of a segment, whose newest batches may be in memory.
type recentFile struct {
	File
	log     *Log
	segment uint64
}

func (f recentFile) ReadAt(b []byte, offset int64) (int, error) {
	f.log.mu.Lock()
	found := f.log.recent.read(f.segment, offset, b)
	f.log.mu.Unlock()
	if found {
		return len(b), nil
	}
	return f.File.ReadAt(b, offset)
}
