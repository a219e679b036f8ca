package proxy

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"time"

	"weensydb/internal/clients/handshake"
	"weensydb/internal/wire"
)

var (
	errRefused        = errors.New("the node has refused a request")
	errPartlyExecuted = errors.New("later requests of the pipeline were executed")
)

var (
	// refusals are the errors for a request that was not executed, and may succeed later.
	refusals = []string{wire.ErrShard, wire.ErrShardBusy, wire.ErrOverloaded}

	// outages are the errors after which a server closes a client that would misread them.
	outages = append([]string{wire.ErrStorage}, refusals...)
)

// exchange sends the requests, and removes each from them when its reply is complete. It reports whether u can be used
// again. After errRefused or handshake.ErrNoLeader, the remaining requests may be sent again, unless e.refused is set.
func (e *execution) exchange(u *upstream) (reusable bool, err error) {
	u.writing = slices.ContainsFunc(e.requests, request.writes)
	u.quietWrites = slices.ContainsFunc(e.requests, request.quietWrite)
	e.exchanging = u
	sending, sent := e.send(u), len(e.requests)
	for len(e.requests) > 0 && err == nil {
		if err = e.receive(u); err == nil {
			e.requests = e.requests[1:]
			e.skipLocal()
		}
	}
	answered := err == nil
	if errors.Is(err, errRefused) {
		answered, err = e.skipReplies(u, err)
	}
	if err != nil {
		e.out.dropReply()
	}
	if err != nil && len(e.requests) < sent {
		e.since = time.Now()
	}
	if sending != nil {
		if !answered {
			u.close()
		}
		<-sending
	}
	e.exchanging = nil
	halfClosed := e.setBorrowed(nil)
	u.writing = u.writing && !answered
	return answered && !halfClosed && u.in.Buffered() == 0, err
}

// send writes the requests. The node may stop reading until its replies are read, so more than fits into the socket is
// written concurrently. The channel is then closed at the end of that.
func (e *execution) send(u *upstream) <-chan struct{} {
	size := 0
	for _, q := range e.requests {
		size += len(q.data)
	}
	u.extendDeadline()
	if size <= u.capacity() {
		e.writeRequests(u, e.requests)
		return nil
	}
	sending := make(chan struct{})
	go func(s *session, requests []request) {
		defer close(sending)
		s.writeRequests(u, requests)
	}(e.session, e.requests)
	return sending
}

// writeRequests ignores errors. The next read fails too, or finds the node's last line.
func (s *session) writeRequests(u *upstream, requests []request) {
	for _, q := range requests {
		if q.kind != local {
			// A large write bypasses the buffer. An overloaded node refuses a request that it sees without the next.
			last := len(q.data) - 1
			u.out.Write(q.data[:last])
			u.out.WriteByte(q.data[last])
		}
	}
	u.out.Flush()
	s.setBorrowed(u)
}

// receive passes the reply to the first request to the output.
func (e *execution) receive(u *upstream) error {
	q := e.requests[0]
	e.muteConfirmation(q)
	for {
		f, err := readFrame(u.in, u.dialect)
		switch {
		case err != nil:
			return err
		case f.refusal == "":
		case f.lastLine() != nil:
			return f.lastLine()
		case slices.Contains(refusals, f.refusal) && e.mayRepeat(u.target):
			u.in.Discard(f.body) // readFrame has seen it
			return fmt.Errorf("%w: %s", errRefused, f.refusal)
		case slices.Contains(outages, f.refusal) && (q.misreads || q.quiet()):
			e.refuse(q, f.refusal)
		}
		if e.refused == nil {
			e.followRefusals(q, &f)
		}
		if e.refused != nil || f.hiddenBy(q.hides) {
			_, err = u.in.Discard(f.body)
		} else {
			err = e.relay(u, q, f)
		}
		if err != nil {
			return err
		}
		if !f.more {
			e.out.endReply()
			return nil
		}
	}
}

// mayRepeat reports whether the first request, which was refused, is held. In a lasting outage or overload, a client that
// awaits a reply gets the node's instead. Dalli would otherwise repeat its request without end.
func (e *execution) mayRepeat(t *target) bool {
	q := e.requests[0]
	lasting := t.noteRefusal()
	return !q.manyKeys && !e.out.torn && e.refused == nil && (q.quietWrite() || !lasting)
}

// skipReplies discards the replies that follow a refusal, and returns that unless the connection fails. If any of their
// requests has had an effect, none can be repeated.
func (e *execution) skipReplies(u *upstream, refusal error) (answered bool, _ error) {
	for _, q := range e.requests[1:] {
		for more := q.kind != local; more; {
			f, err := readFrame(u.in, u.dialect)
			if err == nil {
				_, err = u.in.Discard(f.body)
			}
			if err = cmp.Or(err, f.lastLine()); err != nil {
				return false, err
			}
			if q.manyKeys || q.hasEffects() && !slices.Contains(refusals, f.refusal) {
				e.refused = errPartlyExecuted
			}
			more = f.more
		}
	}
	return true, refusal
}

// refuse ends the replies before that to q. The later ones are still read, so that no write remains in flight.
func (e *execution) refuse(q request, line string) {
	e.out.dropReply()
	if e.refused == nil {
		e.refused = handshake.ReplyError(line)
	}
	if q.quietWrite() {
		e.lost++
	}
}

// relay copies a frame to the output.
func (e *execution) relay(u *upstream, q request, f frame) error {
	if u.dialect == wire.Binary {
		f.head[1] = q.opcode
	}
	e.out.write(f.head)
	for left := f.body; left > 0; {
		piece, err := u.in.Peek(min(left, max(1, u.in.Buffered())))
		if err != nil {
			return err
		}
		e.out.write(piece)
		u.in.Discard(len(piece))
		left -= len(piece)
	}
	return nil
}
