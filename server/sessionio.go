package server

import (
	"weensydb/store"
	"weensydb/wire"
)

// Room returns where input may be read to, after Step wanted some. It is empty if
// the session cannot take any before it has gone on.
func (s *Session) Room() []byte {
	if s.eof || s.ending || s.starved || s.backlogged() {
		return nil
	}
	if s.pointed() {
		return s.in[len(s.in):cap(s.in)]
	}
	if s.anonymous() {
		return s.loginRoom()
	}
	b, rest := s.env.Buffers, len(s.in)-s.begin
	if rest == 0 {
		s.in, s.begin = s.in[:0], 0
		// A connection that idles from here on should not hold on to much.
		if cap(s.in) > maxInput || cap(s.in) > smallBuffer && (!s.inFull || b.scarce()) {
			b.giveBack(s.in)
			s.in = nil
			s.forget()
		}
	}
	// While others wait, a pipeline must not carry its buffer from one request to the next.
	contended := cap(s.in) > smallBuffer && b.contended()
	switch {
	case cap(s.in) == 0, contended && s.begin > 0 && rest <= smallBuffer:
		s.moveInput(b.lend(rest))
	case s.inFull && cap(s.in) < maxInput:
		if larger := b.lend(2 * cap(s.in)); larger != nil {
			s.moveInput(larger)
		}
	}
	if s.begin > 0 && len(s.in) == cap(s.in) {
		s.in, s.begin = s.in[:copy(s.in[:rest], s.in[s.begin:])], 0
	}
	room := s.in[len(s.in):cap(s.in)]
	if contended {
		return room[:min(len(room), max(s.parser.Need()-rest, smallBuffer))]
	}
	return room
}

// backlogged reports whether a request waits for a lock or a message with more than smallBuffer
// of input behind it. Nothing more is read, and the wait is limited to RequestTimeout.
func (s *Session) backlogged() bool { return s.waiting && s.apart() && len(s.in)-s.begin > smallBuffer }

// inputOversized reports whether the buffer of a large request holds only the start of the next.
func (s *Session) inputOversized() bool {
	rest := len(s.in) - s.begin
	return cap(s.in) > maxInput && 0 < rest && rest < smallBuffer
}

// forget lets go of the last request, which is over. It points into buffers that have been
// given back: as long as it does they stay in memory, and nobody counts them.
func (s *Session) forget() {
	if s.waiting {
		return // it is not over, and points to none
	}
	s.parser.Forget()
	s.req = wire.Request{Op: s.req.Op, NoReply: s.req.NoReply && s.list != nil} // a listing goes on by these
	s.op = store.Request{}
	s.res = store.Result{Room: s.res.Room, Stream: s.res.Stream, Pinned: s.res.Pinned}
}

// growInput enlarges the input buffer, which an incomplete request fills. The buffer grows at most
// fourfold as bytes arrive, so that announcing a length costs the server nothing. When memory is scarce
// the request gets all that it needs at once: many partial uploads would only block each other.
func (s *Session) growInput() {
	var larger []byte
	if s.credit == 0 {
		larger = s.env.Buffers.lend(min(max(2*cap(s.in), s.parser.Need()), 4*cap(s.in)))
	}
	if larger == nil {
		larger = s.acquireBuffer(s.parser.Need())
	}
	if larger != nil {
		s.moveInput(larger)
		s.acquired = true
	} else if !s.postpone() {
		s.parser.Shed()
	}
}

// moveInput replaces the input buffer. No request under way may point into it.
func (s *Session) moveInput(to []byte) {
	old := s.in
	s.in, s.begin = append(to, old[s.begin:]...), 0
	s.tx.unlearn()
	s.env.Buffers.giveBack(old)
	if cap(old) > smallBuffer {
		s.forget()
	}
}

// Received notes that n bytes have been read to Room.
func (s *Session) Received(n int) {
	s.in = s.in[:len(s.in)+n]
	s.moved += int64(n)
	s.inFull = len(s.in) == cap(s.in)
}

// preload is Room and Received for a session at rest, with bytes that have already been read.
func (s *Session) preload(input []byte) {
	if s.in, s.begin = s.in[:0], 0; cap(s.in) < len(input) {
		s.moveInput(s.env.Buffers.force(len(input)))
	}
	s.Received(copy(s.in[:len(input)], input))
}

// putBack returns to a session at rest the output that was counted as Sent, and could not be sent.
func (s *Session) putBack(output []byte) {
	s.forceRoom(len(output))
	s.out = append(s.out, output...)
	s.free = s.base + uint64(len(s.out))
}

// Output returns the next bytes that may be sent now. More may follow when they are Sent.
func (s *Session) Output() []byte {
	end := int(s.free - s.base)
	if s.streamReady() {
		if end = int(s.stream.at - s.base); end == s.taken {
			return s.stream.parts[0]
		}
	}
	if end <= s.taken {
		return nil
	}
	return s.out[s.taken:end]
}

// Sent notes that the first n bytes of Output have been sent.
func (s *Session) Sent(n int) {
	s.moved += int64(n)
	if s.streaming() {
		n -= s.streamSent(n)
	}
	s.taken += n
	if s.taken < len(s.out) {
		return
	}
	s.base += uint64(s.taken)
	s.out, s.taken, s.flushing = s.out[:0], 0, false
	large := cap(s.out) > highWater || cap(s.out) > smallBuffer && s.env.Buffers.scarce()
	if large && (!s.waiting || s.apart()) { // any other that waits counts on its room
		s.env.Buffers.giveBack(s.out)
		s.out, s.res.Value = nil, nil // as forget; but a request that is held goes on
	}
}

// roomForReply reports whether any reply without a value fits, so that the next
// request may be executed.
func (s *Session) roomForReply() bool {
	return s.reserve(replyRoom) // it succeeds if there is no output
}

// reserve makes room for n more bytes of output, unless memory is scarce.
func (s *Session) reserve(n int) bool { return cap(s.out)-len(s.out) >= n || s.growOutput(n) }

func (s *Session) growOutput(n int) bool {
	rest := len(s.out) - s.taken
	if cap(s.out) < rest+n || s.taken < cap(s.out)/2 {
		if larger := s.env.Buffers.lend(rest + n); larger != nil {
			s.replaceOutput(larger)
			return true
		}
	}
	if cap(s.out) < rest+n {
		return false
	}
	s.moveOutput(s.out[:0])
	return true
}

// require is reserve for a reply that cannot be split. If it fails, the caller tries again after
// postpone.
func (s *Session) require(n int) bool {
	if s.reserve(n) {
		return true
	}
	if len(s.out) > s.taken {
		s.missing = max(1, bufferCost(n)) // in case the output is sent before postpone is called
		return false
	}
	larger := s.acquireBuffer(n)
	if larger != nil {
		s.replaceOutput(larger)
	}
	return larger != nil
}

// forceRoom is reserve for output that cannot wait; see Buffers.force.
func (s *Session) forceRoom(n int) {
	if !s.reserve(n) {
		s.replaceOutput(s.env.Buffers.force(len(s.out) - s.taken + n))
		s.flushing = true
	}
}

// replaceOutput moves the output to another buffer.
func (s *Session) replaceOutput(to []byte) {
	old := s.out
	s.moveOutput(to)
	s.env.Buffers.giveBack(old)
}

// moveOutput copies what is not sent to the front of to.
func (s *Session) moveOutput(to []byte) {
	rest := s.out[s.taken:]
	s.base += uint64(s.taken)
	s.out, s.taken = append(to, rest...), 0
}
