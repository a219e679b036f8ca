package server

import (
	"slices"
	"syscall"
)

// A round serves the sockets that one poll has reported, in three phases: it reads them all,
// executes their requests, and sends the replies. Compared with serving one socket after the
// other, the keys of all clients are prefetched together, the code of each phase stays in the
// processor's cache, and a client process with many connections is woken once.
//
// Only a connection that has nothing in progress takes part in the first and the last phase. Any
// other reads and writes in its turn. Between rounds, the buffers are empty.
//
// The replies that one fsync releases are sent together in the same way.
type round struct {
	batching bool
	ring     *ring // nil if the system has none
	keys     keyBatch
	replies  []reply
	in, out  []byte   // of roundBuffer bytes
	inputs   [][]byte // for each event, what was read into in
	early    []byte   // the input of the socket whose turn it is
}

// A reply is output that its session counts as sent.
type reply struct {
	to    *sock
	bytes []byte
	sent  int // set by round.send, as errno is
	errno syscall.Errno
}

const (
	roundBuffer = 2 * maxInput

	// maxBatchedReply is the largest output that is worth copying.
	maxBatchedReply = roundBuffer / 4
)

func newRound() round {
	return round{ring: openRing(), in: make([]byte, 0, roundBuffer), out: make([]byte, 0, roundBuffer)}
}

func (r *round) closeRing() {
	if r.ring != nil {
		r.ring.close()
		r.ring = nil
	}
}

// serve gives each socket in events a turn.
func (l *loop) serve(events []syscall.EpollEvent) {
	r := &l.round
	l.beginBatch(len(events))
	r.inputs = slices.Grow(r.inputs[:0], len(events))[:len(events)]
	clear(r.inputs)
	for i, e := range events {
		if c := l.socks[e.Fd]; c != nil {
			c.notice(e.Events)
			if r.batching && cap(r.in)-len(r.in) >= maxInput && c.betweenRequests() {
				r.inputs[i] = r.read(c)
			}
		}
	}
	r.keys.flush(l.server.env.Backend)
	for i, e := range events {
		if c := l.socks[e.Fd]; c != nil {
			r.early = r.inputs[i]
			l.turn(c)
			r.early = nil
		}
		l.sendIfFull()
	}
	l.endBatch()
	r.in = r.in[:0]
}

// beginBatch is called before the turns of so many different sockets.
func (l *loop) beginBatch(sockets int) {
	l.round.batching = sockets > 1 && !l.draining && !l.server.env.Buffers.Scarce()
}

// sendIfFull makes room for the next postponed reply.
func (l *loop) sendIfFull() {
	if r := &l.round; cap(r.out)-len(r.out) < maxBatchedReply || len(r.replies) == maxEvents {
		l.sendReplies()
	}
}

func (l *loop) endBatch() {
	l.sendReplies()
	l.round.batching = false
}

// betweenRequests reports whether the next turn of c will begin by reading into an empty session.
func (c *sock) betweenRequests() bool {
	return c.session == nil && !c.idle.waits() && c.tls == nil && c.want == WantInput && !c.eager && c.rubble == 0 &&
		c.readable && !c.ended && !c.urgent && (c.login == nil || !c.login.pending.Load())
}

// read reads from c ahead of its turn. If it gets no bytes, the turn reads again and finds out why.
func (r *round) read(c *sock) []byte {
	room := r.in[len(r.in):][:maxInput]
	n, _ := receive(c.fd, room)
	if n <= 0 {
		return nil
	}
	r.in = r.in[:len(r.in)+n]
	if !r.keys.full() {
		r.keys.addFirst(c.idle.dialect, room[:n])
	}
	return room[:n]
}

// postpone takes the output of c, if sending it is all that remains to be done.
func (r *round) postpone(c *sock) bool {
	s := c.session
	out := s.Output()
	wholeAndShort := len(out) == s.out.unsent() && len(out) <= maxBatchedReply
	awaitsClient := c.want == WantInput && !c.readable && s.blocked == notBlocked
	if !r.batching || !wholeAndShort || !awaitsClient {
		return false
	}
	if !s.restsOnceSent() {
		return false
	}
	r.out = append(r.out, out...)
	r.replies = append(r.replies, reply{to: c, bytes: r.out[len(r.out)-len(out):]})
	s.Sent(len(out))
	return true
}

// send sets the results of the replies.
func (r *round) send() {
	rest := r.replies
	if r.ring != nil && len(rest) > 1 {
		if rest = rest[r.ring.send(rest):]; len(rest) > 0 {
			r.closeRing()
		}
	}
	for i := range rest {
		rest[i].sent, rest[i].errno = send(rest[i].to.fd, rest[i].bytes)
	}
}

// sendReplies sends the postponed output. What a socket does not take goes back to its session.
func (l *loop) sendReplies() {
	r, written := &l.round, 0
	r.send()
	for _, reply := range r.replies {
		c, n, errno := reply.to, reply.sent, reply.errno
		switch errno {
		case 0:
		case syscall.EAGAIN, syscall.EINTR:
			n = 0
		default:
			l.remove(c)
			continue
		}
		c.login.countWritten(n)
		if written += n; n < len(reply.bytes) {
			c.session = l.pool.resume(&c.idle, &c.client, c.wakeUp)
			c.session.out.putBack(reply.bytes[n:])
			c.writable, c.behind = errno == syscall.EINTR, true
			l.again(c)
		}
	}
	if written > 0 {
		l.server.env.Gate.BytesWritten.Add(uint64(written))
	}
	clear(r.replies)
	r.replies, r.out = r.replies[:0], r.out[:0]
}
