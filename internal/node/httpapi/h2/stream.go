package h2

import (
	"context"
	"errors"
	"io"
	"math"
	"net/http"
	"net/url"
	"os"
	"runtime/debug"
	"sync"
	"time"

	"golang.org/x/net/http2"

	"weensydb/internal/backend/admission"
)

var (
	errClosed   = errors.New("the connection is closed")
	errReset    = errors.New("the stream was reset")
	errFinished = errors.New("the reply is complete")
)

// A Stream is one request with its reply. It is the http.ResponseWriter that the handler gets, and supports
// Flush and the deadlines of http.ResponseController. Only the deadlines may be set from other goroutines.
type Stream struct {
	conn    *Conn
	id      uint32
	handler http.Handler
	next    *Stream // in the queue of the workers
	request http.Request
	url     url.URL
	cancel  context.CancelFunc

	response
	covered bool // only the handler uses it

	// The Conn's mutex guards the rest.
	err       error      // why the stream has ended
	changed   sync.Cond  // for its input and its window
	waitingOn *sync.Cond // or nil

	input           input
	receiving       window
	announced       int64 // bytes of the body; -1 if unknown
	received        int64
	complete        bool // the client has sent all
	expectsContinue bool
	readDeadline    time.Time

	sendWindow       int64
	writeDeadline    time.Time
	hasWriteDeadline bool // otherwise the first wait to write sets it

	exempt bool // see Cover
	parked bool
}

// serve runs the handler, unless the client has given up already.
func (s *Stream) serve() {
	defer s.finish()
	if s.request.Context().Err() == nil {
		s.handler.ServeHTTP(s, &s.request)
	}
}

// finish completes the reply, and returns the memory of the stream. It also recovers from a panic of the handler.
func (s *Stream) finish() {
	c := s.conn
	failure := recover()
	if failure != nil && failure != http.ErrAbortHandler {
		c.config.Logger.Warn("HTTP handler panicked", "remote", c.remote, "error", failure, "stack", string(debug.Stack()))
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	s.setExempt(false)
	s.setParked(false)
	if failure != nil {
		s.reset(http2.ErrCodeInternal, errReset)
	} else if s.endReply() == nil && !s.complete {
		s.reset(http2.ErrCodeNo, errFinished) // the client may stop sending
	}
	s.end(errFinished)
	c.config.Meter.Release(admission.StreamCost, 0)
}

// Cover notes that another limit bounds the memory of the handler. From the end of the request until the
// handler returns, the stream is then exempt from the Meter, except while it waits for the client to read.
func (s *Stream) Cover() { s.covered = true }

// Park notes that the handler may wait for a long time. The client can open another stream in its place.
func (s *Stream) Park() {
	s.conn.mu.Lock()
	defer s.conn.mu.Unlock()
	s.setParked(s.err == nil)
	s.conn.checkLimit()
}

// The callers of the unexported methods below hold the Conn's mutex.

func (s *Stream) setParked(parked bool) {
	switch {
	case parked && !s.parked:
		s.conn.limit.parked++
	case !parked && s.parked:
		s.conn.limit.parked--
	}
	s.parked = parked
}

func (s *Stream) setExempt(exempt bool) {
	switch {
	case exempt && !s.exempt:
		s.conn.config.Meter.Shift(-admission.StreamCost)
	case !exempt && s.exempt:
		s.conn.config.Meter.Shift(admission.StreamCost)
	}
	s.exempt = exempt
}

// end closes the stream, unless it has ended already.
func (s *Stream) end(cause error) {
	if s.err != nil {
		return
	}
	c := s.conn
	s.err = cause
	s.cancel()
	s.wake()
	if unread := s.input.size; unread > 0 {
		s.input = input{}
		s.consume(unread)
	}
	s.setParked(false)
	delete(c.streams, s.id)
	if len(c.streams) > 0 {
		return
	}
	c.idleSince = time.Now()
	if c.leaving {
		c.flushSoon() // which ends the connection
	}
}

// reset ends the stream, and tells the client.
func (s *Stream) reset(code http2.ErrCode, cause error) {
	if s.err == nil {
		s.conn.appendNumber(http2.FrameRSTStream, s.id, uint32(code))
		s.conn.flushSoon()
		s.end(cause)
	}
}

func (s *Stream) wake() {
	s.changed.Broadcast()
	if s.waitingOn != nil {
		s.waitingOn.Broadcast()
	}
}

// wait waits for a signal, a change of the stream or the deadline. It fails if that has passed already.
func (s *Stream) wait(signal *sync.Cond, deadline time.Time) error {
	if !deadline.IsZero() {
		left := time.Until(deadline)
		if left <= 0 {
			if !IsInterrupt(deadline) {
				s.conn.config.OnTimeout(false)
			}
			return os.ErrDeadlineExceeded
		}
		timer := time.AfterFunc(left, func() {
			s.conn.mu.Lock()
			defer s.conn.mu.Unlock()
			s.wake()
		})
		defer timer.Stop()
	}
	s.waitingOn = signal
	signal.Wait()
	s.waitingOn = nil
	return nil
}

// IsInterrupt reports whether a deadline lies so far in the past that it was set to end a wait. That is not a timeout.
func IsInterrupt(deadline time.Time) bool { return !deadline.IsZero() && deadline.Unix() < 1e6 }

// SetReadDeadline limits the wait for the body.
func (s *Stream) SetReadDeadline(t time.Time) error {
	s.conn.mu.Lock()
	defer s.conn.mu.Unlock()
	s.readDeadline = t
	s.wake()
	return nil
}

// SetWriteDeadline limits the wait for the client to read. The stream is reset if that takes longer.
func (s *Stream) SetWriteDeadline(t time.Time) error {
	s.conn.mu.Lock()
	defer s.conn.mu.Unlock()
	s.writeDeadline, s.hasWriteDeadline = t, true
	s.wake()
	return nil
}

// widen changes the window for the reply, and reports whether that stays within the limit of the protocol.
func (s *Stream) widen(n int64) bool {
	s.sendWindow += n
	s.changed.Broadcast()
	return s.sendWindow <= math.MaxInt32
}

// receive adds data to the body. size includes the padding of its frame.
func (s *Stream) receive(data []byte, size int, last bool) error {
	s.received += int64(len(data))
	switch {
	case s.complete:
		return streamError(http2.ErrCodeStreamClosed)
	case !s.receiving.take(size):
		return streamError(http2.ErrCodeFlowControl)
	case s.announced >= 0 && (s.received > s.announced || last && s.received < s.announced):
		return errMalformed
	}
	s.input.write(data)
	s.complete = last
	if !last {
		s.conn.reopen(&s.receiving, s.id, size-len(data))
	}
	s.changed.Broadcast()
	return nil
}

// consume notes that n bytes have left the input.
func (s *Stream) consume(n int) {
	c := s.conn
	c.config.Meter.Release(int64(n), 0)
	c.reopen(&c.receiving, 0, n)
	if !s.complete && s.err == nil {
		c.reopen(&s.receiving, s.id, n)
	}
}

// A body is the request body of a Stream.
type body Stream

func (b *body) Read(p []byte) (int, error) {
	s, c := (*Stream)(b), b.conn
	c.mu.Lock()
	defer c.mu.Unlock()
	if err := s.awaitInput(); err != nil {
		return 0, err
	}
	n := s.input.read(p)
	if n > 0 {
		s.consume(n)
	}
	if !s.complete || s.input.size > 0 {
		return n, nil
	}
	s.setExempt(s.covered)
	return n, io.EOF
}

func (s *Stream) awaitInput() error {
	for s.err == nil && s.input.size == 0 && !s.complete {
		if s.expectsContinue {
			s.expectsContinue = false
			s.sendContinue()
			continue
		}
		if err := s.wait(&s.changed, s.readDeadline); err != nil {
			return err
		}
	}
	return s.err
}

// Close does nothing. The rest of the body is discarded when the handler returns.
func (*body) Close() error { return nil }
