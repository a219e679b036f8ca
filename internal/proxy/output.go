package proxy

import (
	"bytes"
	"errors"
	"net"
	"os"
	"sync/atomic"
	"time"

	"weensydb/internal/backend/admission"
	"weensydb/internal/base/bufpool"
	"weensydb/internal/base/chans"
	"weensydb/internal/base/sys/netconn"
)

const (
	// maxOutput is how many bytes of replies are collected before any is sent. A larger reply is passed on in pieces.
	maxOutput = 2 << 20

	// These divide the budget. Beyond the first part, replies pass through small buffers, so that clients that do not
	// read leave room for the requests of the others. Backlogs may fill the second.
	replyShare, backlogShare = 4, 2

	// stallTime is how long a client may take to accept replies while that keeps a pooled connection or another client
	// waiting. Otherwise it has maxDelay. After either, it is behind.
	stallTime = 2 * time.Millisecond

	// maxDelay also limits how long other clients wait for one whose replies fit into no memory, unless that takes
	// steadyBytes meanwhile.
	maxDelay    = time.Second
	steadyBytes = 1 << 20

	// writePiece is how much a client that is behind must take within transferTimeout, in bytes.
	writePiece = 64 << 10
)

// An output collects the replies for a client. It usually waits for a client that is slow to read them, as a server
// does. But while other clients wait for that one's writes, it keeps the replies in a backlog instead, so that the
// session gets to those writes.
type output struct {
	listener *Listener
	conn     net.Conn
	account  admission.Account
	waiting  func() // is called when the session waits for a client that is behind

	// Other goroutines use these.
	awaited atomic.Int32 // counts the batches and convoys that other clients wait for
	writing atomic.Bool
	wrote   atomic.Int64 // when the last write ended, in Unix nanoseconds

	buf      []byte
	charged  int  // for buf
	complete int  // so many bytes of buf are complete replies
	lastSize int  // of the last flush, which the next one probably has too
	torn     bool // a part of the incomplete reply has been sent
	broken   bool // the client gets nothing more
	muted    bool // nothing more is added; see refusal.go

	backlog    [][]byte  // precedes buf
	behind     bool      // a write has timed out since the last flush
	deadline   time.Time // of conn
	overflowed time.Time // for the first time since the last flush, or zero
	delaying   time.Time // since when it has kept other clients waiting, or zero
	taken      int       // bytes since then
}

// urge increases awaited. Any goroutine may call it.
func (o *output) urge() {
	if o.awaited.Add(1); o.writing.Load() {
		o.interrupt()
	}
}

func (o *output) interrupt() { o.conn.SetWriteDeadline(longAgo) }

// silent reports whether the client has had nothing to read for Proxy.minWait. Any goroutine may call it.
func (o *output) silent() bool {
	return !o.writing.Load() && time.Since(time.Unix(0, o.wrote.Load())) > o.listener.proxy.minWait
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
	p, budget := o.listener.proxy, o.account.Budget
	size := bufpool.Size(min(max(len(o.buf)+n, o.lastSize, smallBuffer), maxOutput))
	if size > max(smallBuffer, cap(o.buf)) && o.charge(size-o.charged, replyShare) {
		o.charged = size
	} else {
		size = smallBuffer
	}
	if size <= cap(o.buf) {
		return false
	}
	old := o.buf
	o.buf = append(p.buffers.Get(size, func() int64 { return budget.Limit() - budget.Used() }), old...)
	if old != nil {
		p.buffers.Put(old)
	}
	return true
}

// charge reports whether the replies of all clients may take n more bytes, within that share of the budget.
func (o *output) charge(n int, share int64) bool {
	replies, budget := &o.listener.proxy.replies, o.account.Budget
	if o.broken || replies.Load()+int64(n) > budget.Limit()/share || budget.Exhausted() || !o.account.Take(int64(n)) {
		return false
	}
	replies.Add(int64(n))
	return true
}

func (o *output) refund(n int) {
	if n > 0 {
		o.listener.proxy.replies.Add(-int64(n))
		o.account.Trim(o.account.Held() - int64(n))
	}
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

// flush sends the complete replies, and gives up the buffer. It leaves a backlog only while the session is awaited.
func (o *output) flush() {
	o.overflowed, o.behind = time.Time{}, false // It may have caught up.
	o.send(o.buf[:o.complete])
	if o.buf != nil {
		o.lastSize = o.complete
		o.listener.proxy.buffers.Put(o.buf)
		o.buf, o.complete = nil, 0
	}
	o.refund(o.charged)
	o.charged = 0
	if len(o.backlog) == 0 {
		o.backlog, o.behind, o.delaying = nil, false, time.Time{}
		o.account.Release()
	}
}

// send writes the backlog and b to the client, or adds b to the backlog. After a failure it discards everything, so
// that the client's writes are still executed.
func (o *output) send(b []byte) {
	for !o.broken && len(b)+len(o.backlog) > 0 {
		switch {
		case o.behind && o.awaited.Load() > 0 && o.postpone(b):
			return
		case len(o.backlog) == 0:
			b = b[o.transmit(b):]
		default:
			n := o.transmit(o.backlog[0])
			o.refund(n)
			if o.backlog[0] = o.backlog[0][n:]; len(o.backlog[0]) == 0 {
				o.backlog[0] = nil
				o.backlog = o.backlog[1:]
			}
		}
	}
	if o.broken {
		o.backlog = nil
		o.refund(int(o.account.Held()) - o.charged)
	}
}

// postpone adds b to the backlog if there is memory for it. After maxDelay without any, the client gets nothing more.
func (o *output) postpone(b []byte) bool {
	switch {
	case len(b) == 0:
		return true
	case o.charge(len(b), backlogShare):
		o.backlog = append(o.backlog, bytes.Clone(b))
		return true
	case o.delaying.IsZero(), o.taken >= steadyBytes:
		o.delaying, o.taken = time.Now(), 0
	case time.Since(o.delaying) > maxDelay:
		o.listener.noteClosed(&o.listener.counters.Slow, "closed a client whose unread replies kept others waiting")
		o.broken = true
		netconn.CloseWrite(o.conn)
	}
	return false
}

// transmit writes once, and returns the number of bytes. A client that is behind loses its connection if it takes
// nothing for transferTimeout, or if others need the memory.
func (o *output) transmit(b []byte) (n int) {
	var err error
	patient := o.setDeadline()
	write := func() int {
		o.writing.Store(true)
		if patient && o.awaited.Load() > 0 { // An urge may have come before writing was set.
			patient = o.setDeadline()
		}
		n, err = o.conn.Write(b)
		o.wrote.Store(time.Now().UnixNano())
		o.writing.Store(false)
		o.taken += n
		return n
	}
	allowed := true
	if o.behind {
		b = b[:min(len(b), writePiece)]
		allowed = o.account.Transfer(admission.StallReply, o.interrupt, write)
		o.account.Resume()
	} else {
		write()
	}

	timedOut := errors.Is(err, os.ErrDeadlineExceeded)
	switch {
	case !allowed, timedOut && o.behind && patient && !time.Now().Before(o.deadline):
		o.listener.noteClosed(&o.listener.counters.Slow, "closed a client that did not read its replies")
		o.broken = true
		o.conn.Close() // its later requests are not read either
	case timedOut:
		o.behind, o.deadline = true, time.Time{}
		o.waiting()
	case err != nil:
		o.broken = true
	}
	return n
}

// setDeadline prepares a write, and reports whether that may take long. For a prompt client, most calls leave the timer alone.
func (o *output) setDeadline() (patient bool) {
	wait := maxDelay
	switch {
	case o.awaited.Load() > 0, !o.behind && !o.overflowed.IsZero():
		wait = stallTime
	case chans.IsClosed(o.listener.stopping):
		wait = o.listener.drainTime
	case o.behind:
		wait = transferTimeout
	}
	if left := time.Until(o.deadline); left < wait/2 || left > wait || o.behind {
		o.deadline = time.Now().Add(wait)
		o.conn.SetWriteDeadline(o.deadline)
	}
	return wait != stallTime
}
