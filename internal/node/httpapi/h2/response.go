package h2

import (
	"net/http"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"golang.org/x/net/http2"

	"weensydb/internal/backend/admission"
)

// A response is the part of a Stream that only its handler uses.
type response struct {
	header     http.Header
	status     int // 0 until WriteHeader
	headerSent bool
	held       []byte   // the end of the body, while that is short
	trailers   []string // the names that the field Trailer has declared
}

// Header returns the fields of the reply. Trailers are set as in net/http.
func (s *Stream) Header() http.Header {
	if s.header == nil {
		s.header = http.Header{}
	}
	return s.header
}

// WriteHeader sets the status. The header is sent with the first part of the body.
func (s *Stream) WriteHeader(status int) {
	if s.status != 0 {
		return
	}
	s.status = status
	for _, list := range s.header["Trailer"] {
		for name := range strings.SplitSeq(list, ",") {
			s.trailers = append(s.trailers, http.CanonicalHeaderKey(strings.TrimSpace(name)))
		}
	}
}

// maxHeld is how many bytes of the body wait for Flush or the end of the handler.
const maxHeld = 4 << 10

// Write adds p to the reply. Unless it is short, it waits for flow control.
func (s *Stream) Write(p []byte) (int, error) {
	s.WriteHeader(http.StatusOK)
	if len(s.held)+len(p) <= maxHeld {
		s.held = append(s.held, p...)
		return len(p), nil
	}
	s.conn.mu.Lock()
	defer s.conn.mu.Unlock()
	if err := s.sendHeld(p); err != nil {
		return 0, err
	}
	return s.sendData(p)
}

// Flush starts to send what has been written.
func (s *Stream) Flush() { s.FlushError() }

// FlushError is Flush for http.ResponseController.
func (s *Stream) FlushError() error {
	s.conn.mu.Lock()
	defer s.conn.mu.Unlock()
	err := s.sendHeld(nil)
	s.conn.flushSoon()
	return err
}

// The callers of the methods below hold the Conn's mutex.

// sendHeld sends the header and what Write has held back. next is what follows.
func (s *Stream) sendHeld(next []byte) error {
	if len(s.held) > 0 {
		next = s.held
	}
	if err := s.sendHeader(next, 0); err != nil {
		return err
	}
	_, err := s.sendData(s.held)
	s.held = s.held[:0]
	return err
}

// sendHeader sends the header unless that has been done. start is the beginning of the body.
func (s *Stream) sendHeader(start []byte, flags http2.Flags) error {
	if s.headerSent {
		return s.err
	}
	s.WriteHeader(http.StatusOK)
	if err := s.awaitRoom(false); err != nil {
		return err
	}
	c := s.conn
	s.headerSent, s.expectsContinue = true, false
	c.encodeField(":status", statusText(s.status))
	for key, values := range s.header {
		if !s.isTrailer(key) {
			c.encodeFields(key, values)
		}
	}
	if _, set := s.header["Content-Type"]; !set && len(start) > 0 {
		c.encodeField("content-type", http.DetectContentType(start))
	}
	if _, set := s.header["Date"]; !set {
		c.encodeField("date", time.Now().UTC().Format(http.TimeFormat))
	}
	c.appendBlock(s.id, flags)
	if first(s.header["Connection"]) == "close" {
		c.goAway(http2.ErrCodeNo)
	}
	return nil
}

func statusText(status int) string {
	if status == http.StatusOK {
		return "200"
	}
	return strconv.Itoa(status)
}

func (s *Stream) isTrailer(key string) bool {
	return strings.HasPrefix(key, http.TrailerPrefix) || slices.Contains(s.trailers, key)
}

func (s *Stream) hasTrailers() bool {
	for key, values := range s.header {
		if len(values) > 0 && s.isTrailer(key) {
			return true
		}
	}
	return false
}

// sendContinue asks for the body of a request with "Expect: 100-continue".
func (s *Stream) sendContinue() {
	if s.awaitRoom(false) == nil {
		s.conn.encodeField(":status", statusText(http.StatusContinue))
		s.conn.appendBlock(s.id, 0)
		s.conn.flushSoon()
	}
}

func (s *Stream) sendData(p []byte) (sent int, err error) {
	if s.request.Method == http.MethodHead {
		return len(p), nil
	}
	c := s.conn
	for sent < len(p) {
		if err := s.awaitRoom(true); err != nil {
			return sent, err
		}
		n := min(len(p)-sent, maxFrameSize, maxBatch-c.pending(), int(min(s.sendWindow, c.sendWindow)))
		c.appendFrame(http2.FrameData, 0, s.id, p[sent:sent+n])
		c.sendWindow -= int64(n)
		s.sendWindow -= int64(n)
		c.config.Meter.Release(0, int64(n))
		sent += n
	}
	return sent, nil
}

// endReply sends what the handler has left unsent, and the end of the stream.
func (s *Stream) endReply() error {
	c := s.conn
	s.WriteHeader(http.StatusOK)
	hasTrailers := s.hasTrailers()
	if !s.headerSent && !hasTrailers {
		if len(s.held) == 0 {
			return s.sendHeader(nil, http2.FlagHeadersEndStream)
		}
		if _, set := s.header["Content-Length"]; !set {
			s.Header()["Content-Length"] = []string{strconv.Itoa(len(s.held))}
		}
	}
	if err := s.sendHeld(nil); err != nil {
		return err
	}
	if err := s.awaitRoom(false); err != nil {
		return err
	}
	if !hasTrailers {
		c.appendFrame(http2.FrameData, http2.FlagDataEndStream, s.id, nil)
		return nil
	}
	for key, values := range s.header {
		if s.isTrailer(key) {
			c.encodeFields(strings.TrimPrefix(key, http.TrailerPrefix), values)
		}
	}
	c.appendBlock(s.id, http2.FlagHeadersEndStream)
	return nil
}

// maxChargedWriters is how many exempt streams of a connection are charged while they wait to write. A client
// can have more watches than the allowance holds, and its window updates must still be read.
const maxChargedWriters = 256

// awaitRoom waits until a frame may be sent. Only data is subject to flow control.
func (s *Stream) awaitRoom(data bool) error {
	c := s.conn
	defer c.wakeWriters()
	obstacle := s.obstacle(data)
	if obstacle != nil && s.exempt && c.chargedWriters < maxChargedWriters {
		c.chargeWriters(1)
		defer c.chargeWriters(-1)
	}
	for ; obstacle != nil; obstacle = s.obstacle(data) {
		if !s.hasWriteDeadline {
			s.writeDeadline, s.hasWriteDeadline = time.Now().Add(c.config.WriteTimeout), true
		}
		c.flushSoon()
		c.wakeWriters()
		if err := s.wait(obstacle, s.writeDeadline); err != nil {
			s.reset(http2.ErrCodeInternal, err)
		}
	}
	c.replied = c.replied || s.err == nil
	return s.err
}

func (c *Conn) chargeWriters(n int) {
	c.chargedWriters += n
	c.config.Meter.Shift(int64(n) * admission.StreamCost)
}

// obstacle returns the signal that a writer must wait for, or nil.
func (s *Stream) obstacle(data bool) *sync.Cond {
	switch c := s.conn; {
	case s.err != nil:
		return nil
	case data && s.sendWindow <= 0:
		return &s.changed
	case data && c.sendWindow <= 0:
		return &c.windowOpened
	case c.pending() >= maxBatch:
		return &c.roomFreed
	}
	return nil
}
