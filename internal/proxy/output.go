package proxy

import (
	"errors"
	"net"
	"os"
	"time"

	"weensydb/internal/backend/admission"
	"weensydb/internal/base/bufpool"
)

const (
	// maxOutput is how many bytes of replies are collected before any is sent. A larger reply is passed on in pieces.
	maxOutput = 2 << 20

	// stallTime is how long a write to a client may block before other clients stop waiting for it.
	stallTime = time.Second

	// writePiece is how much a stalled client must take within transferTimeout, in bytes.
	writePiece = 64 << 10
)

// An output collects the replies for a client.
type output struct {
	conn    net.Conn
	account admission.Account
	buffers *bufpool.Pool
	waiting func() // is called when the client has delayed the session for stallTime

	buf      []byte
	complete int  // so many bytes of buf are complete replies
	lastSize int  // of the last flush, which the next one probably has too
	torn     bool // a part of the incomplete reply has been sent
	broken   bool // the client gets nothing more
	muted    bool // nothing more is added; see refusal.go

	deadline   time.Time // of conn
	overflowed time.Time // for the first time since the last flush, or zero
}

// write adds to the incomplete reply. Where the buffer cannot grow, it is sent.
func (o *output) write(b []byte) {
	if o.muted {
		return
	}
	if len(b) <= cap(o.buf)-len(o.buf) {
		o.buf = append(o.buf, b...)
		return
	}
	for len(b) > 0 {
		if len(b) > cap(o.buf)-len(o.buf) && !o.grow(len(b)) && len(o.buf) == cap(o.buf) {
			o.overflow()
		}
		n := min(len(b), cap(o.buf)-len(o.buf))
		o.buf = append(o.buf, b[:n]...)
		b = b[n:]
	}
}

// grow tries to make room for n more bytes.
func (o *output) grow(n int) bool {
	budget := o.account.Budget
	size := bufpool.Size(min(max(len(o.buf)+n, o.lastSize, smallBuffer), maxOutput))
	if size > smallBuffer && (size <= cap(o.buf) || budget.Exhausted() || !o.account.Take(int64(size)-o.account.Held())) {
		size = smallBuffer
	}
	if size <= cap(o.buf) {
		return false
	}
	old := o.buf
	o.buf = append(o.buffers.Get(size, func() int64 { return budget.Limit() - budget.Used() }), old...)
	if old != nil {
		o.buffers.Put(old)
	}
	return true
}

// overflow sends the complete replies, or else the beginning of the incomplete one.
func (o *output) overflow() {
	if o.overflowed.IsZero() {
		o.overflowed = time.Now()
	} else if time.Since(o.overflowed) > stallTime {
		o.waiting()
	}
	n := o.complete
	if n == 0 {
		n, o.torn = len(o.buf), true
	}
	o.send(o.buf[:n])
	o.buf, o.complete = append(o.buf[:0], o.buf[n:]...), 0
}

func (o *output) endReply()  { o.complete, o.torn = len(o.buf), false }
func (o *output) dropReply() { o.buf = o.buf[:o.complete] }

// flush sends the complete replies, and gives up the buffer.
func (o *output) flush() {
	if o.buf == nil {
		return
	}
	o.send(o.buf[:o.complete])
	o.lastSize = o.complete
	o.buffers.Put(o.buf)
	o.buf, o.complete, o.overflowed = nil, 0, time.Time{}
	o.account.Release()
}

// send writes b to the client. After a failure it discards everything, so that the writes that have been read are
// still executed.
func (o *output) send(b []byte) {
	if o.broken || len(b) == 0 {
		return
	}
	if left := time.Until(o.deadline); left < stallTime/2 || left > stallTime {
		o.setDeadline(stallTime)
	}
	n, err := o.conn.Write(b)
	if errors.Is(err, os.ErrDeadlineExceeded) {
		o.waiting()
		err = o.sendSlowly(b[n:])
	}
	o.broken = err != nil
}

// sendSlowly is send for a stalled client, which loses its connection if others need the memory.
func (o *output) sendSlowly(b []byte) (err error) {
	defer o.account.Resume()
	interrupt := func() { o.conn.SetWriteDeadline(longAgo) }
	for len(b) > 0 && err == nil {
		o.setDeadline(transferTimeout)
		allowed := o.account.Transfer(admission.StallReply, interrupt, func() (n int) {
			n, err = o.conn.Write(b[:min(len(b), writePiece)])
			b = b[n:]
			return n
		})
		if !allowed {
			err = os.ErrDeadlineExceeded
		}
	}
	if errors.Is(err, os.ErrDeadlineExceeded) {
		o.conn.Close() // its later requests are not read either
	}
	return err
}

func (o *output) setDeadline(d time.Duration) {
	o.deadline = time.Now().Add(d)
	o.conn.SetWriteDeadline(o.deadline)
}
