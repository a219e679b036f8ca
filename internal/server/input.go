package server

import (
	"weensydb/internal/storage/store"
	"weensydb/internal/wire"
)

// input holds the bytes that a client has sent. Parsed requests point into it.
type input struct {
	buf   []byte // charged to heldInput
	start int    // buf[start:] is not consumed
	full  bool   // the last read filled buf, so a larger one would do better
	eof   bool   // the client sends no more
}

// rest returns the bytes that are not consumed.
func (in *input) rest() []byte { return in.buf[in.start:] }

// size is the length of rest.
func (in *input) size() int { return len(in.buf) - in.start }

// space returns the unused end of the buffer.
func (in *input) space() []byte { return in.buf[len(in.buf):cap(in.buf)] }

// moveTo copies the rest to the empty buffer to, which may be the present one, and continues there.
func (in *input) moveTo(to []byte) {
	in.buf = append(to, in.rest()...)
	in.start = 0
}

// oversized reports whether the buffer of a large request holds only the start of the next.
func (in *input) oversized() bool {
	return cap(in.buf) > maxInput && 0 < in.size() && in.size() < smallBuffer
}

// Room returns where input may be read to, after Step wanted some. It is empty if
// the session cannot take any before it has gone on.
func (s *Session) Room() []byte {
	in := &s.in
	switch {
	case in.eof, s.ending, s.blocked == forMemory, s.backlogged():
		return nil
	case s.usesBuffers():
		return in.space()
	case s.anonymous():
		return s.loginRoom()
	}
	rest := in.size()
	if rest == 0 {
		s.resetInput()
	}
	// While others wait, a pipeline must not carry its buffer from one request to the next.
	contended := cap(in.buf) > smallBuffer && s.env.Buffers.Contended()
	mustShrink := contended && in.start > 0 && rest <= smallBuffer
	switch {
	case cap(in.buf) == 0, mustShrink:
		s.moveInput(s.account.lend(heldInput, rest))
	case in.full && cap(in.buf) < maxInput:
		if larger := s.account.lend(heldInput, 2*cap(in.buf)); larger != nil {
			s.moveInput(larger)
		}
	}
	if in.start > 0 && len(in.buf) == cap(in.buf) {
		in.moveTo(in.buf[:0])
	}
	room := in.space()
	if contended {
		return room[:min(len(room), max(s.parser.Need()-rest, smallBuffer))]
	}
	return room
}

// resetInput empties a buffer that is consumed. It gives back a large one, since the connection may idle from here on.
func (s *Session) resetInput() {
	in := &s.in
	in.buf, in.start = in.buf[:0], 0
	if cap(in.buf) <= smallBuffer {
		return
	}
	useful := cap(in.buf) <= maxInput && in.full && !s.env.Buffers.Scarce()
	if !useful {
		s.account.giveBack(heldInput, in.buf)
		in.buf = nil
		s.forget()
	}
}

// loginRoom is Room before a login.
func (s *Session) loginRoom() []byte {
	in := &s.in
	if cap(in.buf) == 0 {
		s.moveInput(s.account.lend(heldInput, 0))
	}
	in.moveTo(in.buf[:0])
	return in.buf[in.size():max(in.size(), maxLoginInput)]
}

// backlogged reports whether a request waits for a lock or a message with more than smallBuffer
// of input behind it. Nothing more is read, and the wait is limited to RequestTimeout.
func (s *Session) backlogged() bool {
	return s.blocked == forResult && s.mayWaitLong() && s.in.size() > smallBuffer
}

// forget drops the references of the last request, which is over. They would keep buffers in memory
// that have been given back, and that no budget counts.
func (s *Session) forget() {
	if s.blocked == forResult {
		return // it is not over, and points to none
	}
	s.parser.Forget()
	noReply := s.req.NoReply && s.activity != nil // an activity may still have to answer
	s.req = wire.Request{Op: s.req.Op, NoReply: noReply}
	s.op = store.Request{}
	s.res = store.Result{Room: s.res.Room, Stream: s.res.Stream, Pinned: s.res.Pinned}
}

// growInput enlarges the input buffer, which an incomplete request fills. The buffer grows at most
// fourfold as bytes arrive, so that announcing a length costs the server nothing. When memory is scarce
// the request gets all that it needs at once: many partial uploads would only block each other.
func (s *Session) growInput() {
	var larger []byte
	if s.account.credit == 0 {
		size := cap(s.in.buf)
		larger = s.account.lend(heldInput, min(max(2*size, s.parser.Need()), 4*size))
	}
	if larger == nil {
		larger = s.account.acquireBuffer(heldInput, s.parser.Need())
	}
	if larger != nil {
		s.moveInput(larger)
		s.account.acquired = true
		return
	}
	postponed := s.postpone()
	if !postponed {
		s.parser.Shed()
	}
}

// moveInput replaces the input buffer. No request under way may point into it.
func (s *Session) moveInput(to []byte) {
	old := s.in.buf
	s.in.moveTo(to)
	s.tx.unlearn()
	s.account.giveBack(heldInput, old)
	if cap(old) > smallBuffer {
		s.forget()
	}
}

// Received notes that n bytes have been read to Room.
func (s *Session) Received(n int) {
	in := &s.in
	in.buf = in.buf[:len(in.buf)+n]
	in.full = len(in.buf) == cap(in.buf)
	s.account.moved += int64(n)
	s.idle.begun = s.idle.begun || n > 0
}

// preload is Room and Received for a session at rest, with bytes that have already been read.
func (s *Session) preload(data []byte) {
	s.in.buf, s.in.start = s.in.buf[:0], 0
	if cap(s.in.buf) < len(data) {
		s.moveInput(s.account.force(heldInput, len(data)))
	}
	copy(s.in.space(), data)
	s.Received(len(data))
}
