package rpc

import (
	"net/http"
	"time"

	"weensydb/internal/backend/admission"
)

// minPiece is the least that a client must read to count as making progress, in bytes.
const minPiece = 16 << 10

// A replyWriter is the http.ResponseWriter of a call. It lets the server reclaim the memory of a
// reply that the client does not read.
type replyWriter call

func (w *replyWriter) Header() http.Header    { return w.response.Header() }
func (w *replyWriter) WriteHeader(status int) { w.response.WriteHeader(status) }

// uncountedBuffer is the size up to which a buffer counts as a part of its call, in bytes.
const uncountedBuffer = 32 << 10

// chargeBuffer accounts for the buffer of a message. It comes from a pool, so that
// of a small message can be as large as any earlier one, and a client could keep it by stalling.
func (c *call) chargeBuffer(size int) {
	if excess := int64(size) - c.memory.Held(); excess > uncountedBuffer {
		c.memory.Force(excess)
	}
}

// Flush does nothing for the one message of a unary call, whose end follows at once.
func (w *replyWriter) Flush() {
	if w.streaming {
		w.memory.Transfer(admission.StallReply, w.interrupt, func() int {
			http.NewResponseController(w.response).Flush()
			return 0
		})
	}
}

func (w *replyWriter) Write(p []byte) (written int, err error) {
	(*call)(w).chargeBuffer(cap(p))
	if w.memory.Held() == 0 || w.upload.refused != nil {
		return w.response.Write(p)
	}
	for piece := max(minPiece, int(w.memory.Held()/admission.ProgressShare)+1); written < len(p) && err == nil; {
		w.memory.Transfer(admission.StallReply, w.interrupt, func() (n int) {
			n, err = w.response.Write(p[written:min(written+piece, len(p))])
			written += n
			return n
		})
	}
	return written, err
}

// interrupt makes the write fail. A deadline cannot reset a stream whose socket is full, so it
// closes the connection unless that is shared.
func (w *replyWriter) interrupt() {
	if w.Disconnect != nil {
		w.Disconnect()
	} else {
		http.NewResponseController(w.response).SetWriteDeadline(time.Unix(1, 0))
	}
}
