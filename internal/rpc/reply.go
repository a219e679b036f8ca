package rpc

import (
	"net/http"
	"sync"
	"time"
)

// minPiece is the least that a client must read to count as making progress, in bytes.
const minPiece = 16 << 10

// A replyWriter is the http.ResponseWriter of a call. It lets the server reclaim the memory of a
// reply that the client does not read.
type replyWriter call

func (w *replyWriter) Header() http.Header    { return w.response.Header() }
func (w *replyWriter) WriteHeader(status int) { w.response.WriteHeader(status) }

// Flush does nothing for the one message of a unary call, whose end follows at once.
func (w *replyWriter) Flush() {
	if w.streaming {
		http.NewResponseController(w.response).Flush()
	}
}

func (w *replyWriter) Write(p []byte) (written int, err error) {
	if w.held == 0 {
		return w.response.Write(p)
	}
	if w.sending == nil {
		w.sending = &sending{call: (*call)(w)}
		w.sending.progress, w.sending.done = w.host.Sending(w.held, w.sending.interrupt)
	}
	for piece := max(minPiece, int(w.held/64)); written < len(p) && err == nil; {
		var n int
		w.sending.progress()
		n, err = w.response.Write(p[written:min(written+piece, len(p))])
		written += n
	}
	return written, err
}

// A sending is a reply that holds memory of the budget while it is written.
type sending struct {
	progress, done func()

	mu   sync.Mutex
	call *call // nil after interrupt or end; the response may be gone by then
}

// interrupt makes the write fail. A deadline cannot reset a stream whose socket is full, so it
// closes the connection unless that is shared.
func (s *sending) interrupt() {
	s.mu.Lock()
	defer s.mu.Unlock()
	switch c := s.call; {
	case c == nil:
	case c.Disconnect != nil:
		c.Disconnect()
	default:
		http.NewResponseController(c.response).SetWriteDeadline(time.Unix(1, 0))
	}
	s.call = nil
}

func (s *sending) end() {
	s.mu.Lock()
	s.call = nil
	s.mu.Unlock()
	s.done()
}
