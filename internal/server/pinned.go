package server

import (
	"weensydb/internal/backend/watch"
	"weensydb/internal/storage/store"
)

// A large value is not copied to the output. The Table pins it, and it is streamed from its pages
// at the client's pace, so any number of readers share it without using the buffer budget. Only
// if the item is replaced or removed meanwhile are the pages charged (Budget.Retain).
//
// A session streams one value at a time, and executes nothing until that has been sent.
type stream struct {
	at    uint64   // where the value belongs in the output; an offset as in output
	parts [][]byte // not sent yet
	left  int      // bytes in parts
	size  int      // bytes of the value, if it is pinned

	loan *watch.Loan // of a watched value whose watch has ended, or nil
}

const (
	// minStream is the size from which a value is streamed, in bytes. Smaller ones are cheaper to
	// copy and to send several at a time.
	minStream = highWater

	// The list of a value's parts takes up to 1/partsShare of its size. It is charged for values
	// above freeStream bytes.
	partsShare = 256
	freeStream = 1 << 20
)

// mayStream is store.Result.Stream. It is called with a lock of the database held.
func (e *env) mayStream(n int) bool {
	b := e.Buffers
	if n < minStream {
		return false
	}
	canRetain := b.Retained() <= b.Limit()/2
	canList := n <= freeStream || b.Used() < b.Limit()
	return canRetain && canList
}

// beginStream puts the pinned value at the end of the output.
func (s *Session) beginStream() {
	n := s.res.ValueLen
	s.out.putStream(s.res.Pinned.Parts, n)
	s.out.stream.size = n
	s.client.pin(true)
	if n > freeStream {
		s.account.set(heldStream, int64(n/partsShare))
	}
}

// putStream puts a value of n bytes at the end of the output, without copying it.
func (o *output) putStream(parts [][]byte, n int) {
	o.stream = stream{at: o.end(), parts: parts, left: n}
	o.flushing = true
}

// endStream unpins the value, if there is one.
func (s *Session) endStream() {
	s.res.Pinned.Unpin()
	s.client.pin(false)
	if s.account.held[heldStream] > 0 {
		s.account.release(heldStream)
		s.res.Pinned = store.Pinned{}
	}
	s.out.stream.loan.Release()
	s.out.stream = stream{}
}

func (o *output) streaming() bool { return o.stream.left > 0 }

// streamReady reports whether there is a value, and its barrier allows it to be sent.
func (o *output) streamReady() bool { return o.streaming() && o.free > o.stream.at }

// sendable returns how many bytes may be sent now.
func (o *output) sendable() int {
	if o.held {
		return 0
	}
	n := max(0, int(o.free-o.base)-o.taken)
	if o.streamReady() {
		n += o.stream.left
	}
	return n
}

// pieces calls f for the sendable bytes in order, and stops after about limit of them.
func (o *output) pieces(limit int, f func(b []byte)) {
	if !o.streamReady() {
		next := o.next()
		f(next[:min(len(next), limit)])
		return
	}
	at := int(o.stream.at - o.base)
	if at > o.taken {
		f(o.buf[o.taken:at])
	}
	for _, part := range o.stream.parts {
		if limit <= 0 {
			return
		}
		f(part)
		limit -= len(part)
	}
	f(o.buf[at : o.free-o.base])
}

// streamSent notes that n bytes have been sent, and returns how many of them belong to the value.
func (o *output) streamSent(n int) int {
	st := &o.stream
	before := int(st.at-o.base) - o.taken // unsent bytes of the buffer that precede the value
	sent := min(max(0, n-before), st.left)
	st.left -= sent
	if st.left == 0 {
		return sent
	}
	n = sent
	for n >= len(st.parts[0]) {
		n -= len(st.parts[0])
		st.parts = st.parts[1:]
	}
	st.parts[0] = st.parts[0][n:]
	return sent
}

// unstreamLastByte moves the last byte of the value to the buffer. The drivers need output after a
// stream to know that the reply is incomplete, and a binary reply ends with its value.
func (o *output) unstreamLastByte() {
	st := &o.stream
	last := len(st.parts) - 1
	part := st.parts[last]
	o.buf = append(o.buf, part[len(part)-1])
	st.parts[last] = part[:len(part)-1]
	if len(part) == 1 {
		st.parts = st.parts[:last]
	}
	st.left--
}
