package proxy

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"time"

	"weensydb/internal/base/chans"
	"weensydb/internal/base/stamp"
	"weensydb/internal/clients/handshake"
	"weensydb/internal/wire"
)

var (
	errRefused        = errors.New("the node has refused a request")
	errPartlyExecuted = errors.New("later requests of the pipeline were executed")
)

// A refusalError is errRefused with the node's line.
type refusalError string

func (e refusalError) Error() string { return errRefused.Error() + ": " + string(e) }
func (e refusalError) Unwrap() error { return errRefused }

var (
	// refusals are the errors for a request that was not executed, and may succeed later.
	refusals = []string{wire.ErrShard, wire.ErrShardBusy, wire.ErrOverloaded}

	// outages are the errors after which a server closes a client that would misread them.
	outages = append([]string{wire.ErrStorage}, refusals...)
)

// exchange sends the requests, and removes each from them when its reply is complete. It reports whether u can be used
// again. After errRefused or handshake.ErrNoLeader, the remaining requests may be sent again, unless e.refused is set.
func (e *execution) exchange(u *upstream) (reusable bool, err error) {
	u.writing = e.convoy.ordered && slices.ContainsFunc(e.requests, request.writes)
	u.quietWrites = e.convoy.shared || u.writing && slices.ContainsFunc(e.requests, request.quietWrite)
	e.exchanging = u
	sending, sent := e.send(u), len(e.requests)
	for len(e.requests) > 0 && err == nil {
		if q := &e.requests[0]; e.convoy.ordered && (q.kind == read || q.fetches) {
			e.convoy.reach(q, sending == nil || chans.IsClosed(sending))
		}
		if err = e.receive(u); err == nil {
			e.requests = e.requests[1:]
			e.skipLocal()
		}
	}
	answered := err == nil
	var lines []string
	if refusal, ok := errors.AsType[refusalError](err); ok {
		lines, err = e.skipReplies(u, refusal)
		answered = lines != nil
	}
	if err != nil {
		e.client().out.dropReply()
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
	if lines != nil && !e.plain {
		e.reviewRefusals(u.target, lines)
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
	for i := range e.requests {
		size += stamp.Size + len(e.requests[i].data)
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
	for i := range requests {
		q := &requests[i]
		if q.stamp != nil {
			own := *q.stamp
			own.Index, own.Mode = uint32(q.index), q.mode
			u.out.Write(own.Append(u.out.AvailableBuffer()))
		}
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
	q, s := &e.requests[0], e.client()
	s.muteConfirmation(q)
	for {
		f, err := readFrame(u.in)
		switch {
		case err != nil:
			return err
		case f.refusal == "":
		case f.lastLine() != nil:
			return f.lastLine()
		case concernsStamp(f.refusal) && !s.out.torn, slices.Contains(refusals, f.refusal) && e.mayRepeat(u.target):
			u.in.Discard(f.body) // readFrame has seen it
			return refusalError(f.refusal)
		case concernsStamp(f.refusal), slices.Contains(outages, f.refusal) && (q.misreads || q.quiet()):
			s.refuse(*q, f.refusal)
		}
		unwanted := s.failure != nil || q.cancels()
		if !unwanted {
			s.followRefusals(q, &f)
		}
		if unwanted || f.hiddenBy(q.hides) {
			_, err = u.in.Discard(f.body)
		} else {
			err = s.relay(u, q, &f)
		}
		if err != nil {
			return err
		}
		if !f.more {
			s.out.endReply()
			return nil
		}
	}
}

// mayRepeat reports whether the first request, which was refused, is held. In a lasting outage or overload, a client that
// awaits a reply gets the node's instead. Dalli would otherwise repeat its request without end.
func (e *execution) mayRepeat(t *target) bool {
	q, s := e.requests[0], e.client()
	lasting := t.noteRefusal()
	return (!q.manyKeys || q.stamped()) && !s.out.torn && s.failure == nil && (q.quietWrite() || !lasting)
}

// skipReplies discards the replies that follow a refusal. It returns the error line of each request, or "", and that
// refusal, unless the connection fails. If a request without a stamp has had an effect, none can be repeated.
func (e *execution) skipReplies(u *upstream, refusal refusalError) (lines []string, _ error) {
	lines = append(lines, string(refusal))
	for _, q := range e.requests[1:] {
		var f frame
		for more := q.kind != local; more; more = f.more {
			var err error
			if f, err = readFrame(u.in); err == nil {
				_, err = u.in.Discard(f.body)
			}
			if err = cmp.Or(err, f.lastLine()); err != nil && !e.plain {
				return nil, fmt.Errorf("after a refusal: %w", err) // Even a last line says nothing of the skipped ones.
			} else if err != nil {
				return nil, err
			}
			if e.plain && (q.manyKeys || q.hasEffects() && !slices.Contains(refusals, f.refusal)) {
				e.refused = errPartlyExecuted
			}
		}
		lines = append(lines, f.refusal)
	}
	return lines, refusal
}

// refuse ends the replies before that to q. The later ones are still read, so that no write remains in flight.
func (s *session) refuse(q request, line string) {
	s.out.dropReply()
	s.fail([]request{q}, handshake.ReplyError(line))
}

// relay copies a frame to the output.
func (s *session) relay(u *upstream, q *request, f *frame) error {
	if s.dialect == wire.Binary {
		f.head[1] = q.opcode
	}
	s.out.write(f.head)
	for left := f.body; left > 0; {
		piece, err := u.in.Peek(min(left, max(1, u.in.Buffered())))
		if err != nil {
			return err
		}
		s.out.write(piece)
		u.in.Discard(len(piece))
		left -= len(piece)
	}
	return nil
}
