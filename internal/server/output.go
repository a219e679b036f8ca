package server

// output holds the replies that a client has yet to receive. A reply may be sent once its barrier is
// stable; see marks.go. Offsets of the type uint64 count the bytes since the session was created.
type output struct {
	account *account
	buf     []byte // charged to heldOutput
	taken   int    // buf[taken:] is not sent
	base    uint64 // the offset of buf[0]
	free    uint64 // the offset up to which it may be sent
	stream  stream // a large value that belongs between these bytes

	held     bool // none of it may be sent for now; see entry
	flushing bool // nothing is executed until all of it is sent

	muted   bool // nothing from the offset mutedAt on is sent; see refusal.go
	closed  bool // the driver has closed the sending side of a muted session
	unaware bool // its client was awaiting no reply, and may go on writing for a long time
	mutedAt uint64

	marks  []mark
	stable uint64 // the highest stable barrier, when the backend was last asked
}

// unsent returns how many bytes are in the buffer and not sent, whether or not they may be.
func (o *output) unsent() int { return len(o.buf) - o.taken }

// spare returns how many more bytes fit in the buffer.
func (o *output) spare() int { return cap(o.buf) - len(o.buf) }

// end returns the offset of the next reply.
func (o *output) end() uint64 { return o.base + uint64(len(o.buf)) }

// full reports whether output has to be sent before anything more is executed.
func (o *output) full() bool { return o.flushing || o.unsent() >= highWater }

// reserveReply makes room for any reply without a value, so that the next request may be executed.
// It always succeeds if there is no output.
func (o *output) reserveReply() bool { return o.reserve(replyRoom) }

// takesLine reports whether a listing should append another line, and makes room for that.
func (o *output) takesLine() bool { return !o.full() && o.reserveReply() }

// reserve makes room for n more bytes, and reports false if memory is too scarce.
func (o *output) reserve(n int) bool { return cap(o.buf)-len(o.buf) >= n || o.grow(n) }

func (o *output) grow(n int) bool {
	need := o.unsent() + n
	fits := need <= cap(o.buf)
	mostlySent := o.taken >= cap(o.buf)/2
	if !fits || !mostlySent {
		if larger := o.account.lend(heldOutput, need); larger != nil {
			o.replace(larger)
			return true
		}
	}
	if fits {
		o.moveTo(o.buf[:0])
	}
	return fits
}

// forceRoom is reserve for output that cannot wait; see account.force.
func (o *output) forceRoom(n int) {
	if !o.reserve(n) {
		o.replace(o.account.force(heldOutput, o.unsent()+n))
		o.flushing = true
	}
}

// putPiece appends as much of data as fits, and returns the rest. It leaves room for a line end.
func (o *output) putPiece(data []byte) (rest []byte) {
	const lineEnd = len("\r\n")
	o.reserve(min(len(data)+lineEnd, highWater)) // if memory is scarce, the pieces are smaller
	n := min(len(data), o.spare()-lineEnd)
	o.buf = append(o.buf, data[:n]...)
	return data[n:]
}

// replace continues in another buffer, and gives back the present one.
func (o *output) replace(to []byte) {
	old := o.buf
	o.moveTo(to)
	if old != nil { // An event loop comes here in every turn, with no buffer to give back.
		o.account.giveBack(heldOutput, old)
	}
}

// moveTo copies what is not sent to the empty buffer to, which may be the present one, and continues there.
func (o *output) moveTo(to []byte) {
	o.base += uint64(o.taken)
	o.buf = append(to, o.buf[o.taken:]...)
	o.taken = 0
}

// putBack restores bytes that were counted as sent, but that the socket did not take. There must be no other output.
func (o *output) putBack(data []byte) {
	o.forceRoom(len(data))
	o.buf = append(o.buf, data...)
	o.free = o.end()
}

// discardBlocked removes the replies that may not be sent yet. They are valid until more is appended.
func (o *output) discardBlocked() []byte {
	kept := max(o.taken, int(o.free-o.base))
	discarded := o.buf[kept:]
	o.buf = o.buf[:kept]
	o.marks = nil
	return discarded
}

// next returns the next bytes that may be sent.
func (o *output) next() []byte {
	if o.held {
		return nil
	}
	end := int(o.free - o.base)
	if o.streamReady() {
		end = int(o.stream.at - o.base)
		if end == o.taken {
			return o.stream.parts[0]
		}
	}
	if end <= o.taken {
		return nil
	}
	return o.buf[o.taken:end]
}

// Output returns the next bytes that may be sent now. More may follow when they are Sent.
func (s *Session) Output() []byte { return s.out.next() }

// Sent notes that the first n bytes of Output have been sent.
func (s *Session) Sent(n int) {
	o := &s.out
	s.account.moved += int64(n)
	if o.streaming() {
		n -= o.streamSent(n)
		if !o.streaming() {
			s.endStream()
		}
	}
	o.taken += n
	if o.unsent() > 0 {
		return
	}
	o.base += uint64(o.taken)
	o.buf, o.taken = o.buf[:0], 0
	o.flushing = false

	tooLarge := cap(o.buf) > highWater || cap(o.buf) > smallBuffer && s.env.Buffers.Scarce()
	reserved := s.blocked == forResult && !s.mayWaitLong() // for that result
	if tooLarge && !reserved {
		o.account.giveBack(heldOutput, o.buf)
		o.buf = nil
		s.res.Value = nil // as in forget, but a pending request continues
	}
}

// require is output.reserve for a reply that cannot be split. If it fails, the caller tries again after
// postpone.
func (s *Session) require(n int) bool {
	if s.out.reserve(n) {
		return true
	}
	if s.out.unsent() > 0 {
		s.account.missing = max(1, bufferCost(n)) // in case the output is sent before postpone is called
		return false
	}
	larger := s.account.acquireBuffer(heldOutput, n)
	if larger != nil {
		s.out.replace(larger)
	}
	return larger != nil
}
