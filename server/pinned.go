package server

import "weensydb/store"

// A large value is not copied to the output. The Table pins it, and it is streamed from its pages
// at the client's pace, so any number of readers share it without using the buffer budget. Only
// if the item is replaced or removed meanwhile are the pages charged (Buffers.Retain).
//
// A session streams one value at a time, and executes nothing until that has been sent.
type stream struct {
	at    uint64   // where the value belongs in the output; counted as Session.base is
	parts [][]byte // not sent yet
	left  int      // bytes in parts
	size  int      // bytes of the value
	cost  int64    // bytes charged for the list of parts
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

func (s *Session) streaming() bool { return s.stream.left > 0 }

// mayStream is store.Result.Stream. It is called with a lock of the database held.
func (s *Session) mayStream(n int) bool {
	b := s.env.Buffers
	return n >= minStream && b.budget().Retained() <= b.Limit()/2 && (n <= freeStream || b.budget().Used() < b.Limit())
}

// beginStream puts the pinned value at the end of the output.
func (s *Session) beginStream() {
	n := s.res.ValueLen
	s.stream = stream{at: s.base + uint64(len(s.out)), parts: s.res.Pinned.Parts, left: n, size: n}
	s.client.pin(true)
	if s.flushing = true; n > freeStream {
		s.stream.cost = int64(n / partsShare)
		s.env.Buffers.budget().Force(s.stream.cost)
	}
}

// endStream unpins the value, if there is one.
func (s *Session) endStream() {
	s.res.Pinned.Unpin()
	s.client.pin(false)
	if s.stream.cost > 0 {
		s.env.Buffers.refund(s.stream.cost)
		s.res.Pinned = store.Pinned{}
	}
	s.stream = stream{}
}

// streamReady reports whether there is a value, and the log allows it to be sent.
func (s *Session) streamReady() bool { return s.streaming() && s.free > s.stream.at }

// sendable returns how many bytes may be sent now.
func (s *Session) sendable() int {
	n := max(0, int(s.free-s.base)-s.taken)
	if s.streamReady() {
		n += s.stream.left
	}
	return n
}

// pieces calls f for the sendable bytes in order, and stops after about limit of them.
func (s *Session) pieces(limit int, f func(b []byte)) {
	if !s.streamReady() {
		out := s.Output()
		f(out[:min(len(out), limit)])
		return
	}
	at := int(s.stream.at - s.base)
	if at > s.taken {
		f(s.out[s.taken:at])
	}
	for _, part := range s.stream.parts {
		if limit <= 0 {
			return
		}
		f(part)
		limit -= len(part)
	}
	f(s.out[at : s.free-s.base])
}

// streamSent notes that n bytes have been sent, and returns how many of them belong to the value.
func (s *Session) streamSent(n int) int {
	st := &s.stream
	sent := min(max(0, n-(int(st.at-s.base)-s.taken)), st.left)
	if st.left -= sent; st.left == 0 {
		s.endStream()
		return sent
	}
	for n = sent; n >= len(st.parts[0]); st.parts = st.parts[1:] {
		n -= len(st.parts[0])
	}
	st.parts[0] = st.parts[0][n:]
	return sent
}
