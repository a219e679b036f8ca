package server

import (
	"cmp"
	"slices"
	"sort"
	"syscall"
	"time"
	"unsafe"

	"weensydb/internal/backend/admission"
	"weensydb/internal/server/endpoint"
)

// sendQueues limits what the kernel queues for a driver's connections. By default that is up to
// 4 MiB for each client that does not read. TCP_NOTSENT_LOWAT limits only the bytes that are not
// in flight, so unlike SO_SNDBUF it costs no throughput on a long path.
//
// Some clients send a whole pipeline before they read, and deadlock unless the replies can be
// queued. So the limit is raised for a connection that is blocked while its client is still
// sending, out of an allowance as large as the buffer budget. It is raised all the way at once:
// clients that each had a part of what they need would deadlock together.
//
// A slow reader looks the same between two reads, and can then keep its share for minutes. So
// there are extra shares that only connections without any recent progress may take.
type sendQueues struct {
	widened map[sender]*wideQueue
	newest  bool          // whether the newest or the oldest blocked connection is next
	due     time.Duration // when to call widen, by the driver's clock; 0: never
}

// A sender is a TCP connection of either driver.
type sender interface {
	about() *client
	setUnsentLimit(bytes int)
	unacknowledged() int // bytes; 0 once the connection is closed
}

// A blockedSender has unread input and cannot write.
type blockedSender struct {
	sender
	since time.Duration // its last progress
}

// extraShareAfter is how long a connection must be blocked to take each share beyond the allowance.
var extraShareAfter = [...]time.Duration{admission.StallGrace, 3 * admission.StallGrace, admission.ReaderGrace}

// A wideQueue is the last observed state of a connection that uses the allowance.
type wideQueue struct {
	queued      int // bytes
	lastRequest int64
	since       time.Duration // when either changed
	narrowed    bool          // the limit is minUnsent again, and the queue is draining
}

const (
	minUnsent     = endpoint.MinUnsent
	maxUnsent     = 4 << 20
	drainedQueue  = 4 * minUnsent // what any connection may queue, with a segment or two in flight
	widenInterval = 20 * time.Millisecond

	tcpNotSentLowat = 25 // TCP_NOTSENT_LOWAT in linux/tcp.h
)

// limitUnsent has no effect on a Unix socket, whose send buffer is small and fixed.
func limitUnsent(fd, n int) { syscall.SetsockoptInt(fd, syscall.IPPROTO_TCP, tcpNotSentLowat, n) }

// queueSize returns the bytes in a socket's send queue (TIOCOUTQ) or receive queue (TIOCINQ).
func queueSize(fd int, queue uintptr) int {
	if _, err := syscall.Getpeername(fd); err != nil {
		return 0 // a reset discards the queue, but TIOCOUTQ still counts it
	}
	var n int32
	syscall.Syscall(syscall.SYS_IOCTL, uintptr(fd), queue, uintptr(unsafe.Pointer(&n)))
	return int(n)
}

// widen raises the limit of the connections in blocked, as far as the allowance goes. The kernel
// then reports them as writable. If some are left waiting, it may return a stalled connection for
// the caller to reset.
func (q *sendQueues) widen(blocked []blockedSender, allowance int, now time.Duration) sender {
	q.due = 0
	if q.widened == nil {
		q.widened = map[sender]*wideQueue{}
	}
	stalled := q.observe(now)
	blocked = slices.DeleteFunc(blocked, func(c blockedSender) bool { return q.widened[c.sender] != nil })
	slices.SortFunc(blocked, func(x, y blockedSender) int { return cmp.Compare(x.since, y.since) })
	for len(blocked) > 0 {
		n := q.eligible(blocked, allowance, now)
		if n == 0 {
			q.due = now + widenInterval
			return stalled
		}
		i := 0
		if q.newest {
			i = n - 1
		}
		blocked[i].setUnsentLimit(maxUnsent)
		q.widened[blocked[i].sender], q.newest = &wideQueue{since: now}, !q.newest
		blocked = slices.Delete(blocked, i, i+1)
	}
	return nil
}

// eligible returns how many of blocked, which is sorted oldest first, may take the next share.
func (q *sendQueues) eligible(blocked []blockedSender, allowance int, now time.Duration) int {
	extra := len(q.widened) - max(1, allowance/maxUnsent)
	switch {
	case extra < 0:
		return len(blocked)
	case extra >= len(extraShareAfter):
		return 0
	}
	return sort.Search(len(blocked), func(i int) bool { return now-blocked[i].since < extraShareAfter[extra] })
}

// observe resets the limit of the connections whose clients have started to read. It returns
// the one that has stalled longest, if that is beyond admission.ReaderGrace.
func (q *sendQueues) observe(now time.Duration) (stalled sender) {
	oldest := now - admission.ReaderGrace
	for c, w := range q.widened {
		queued, lastRequest := c.unacknowledged(), c.about().lastRequest.Load()
		if queued < w.queued || queued <= minUnsent {
			c.setUnsentLimit(minUnsent)
			w.narrowed = true
		}
		if w.narrowed && q.due == 0 {
			q.due = now + widenInterval
		}
		switch {
		case w.narrowed && queued <= drainedQueue:
			delete(q.widened, c)
		case queued != w.queued || lastRequest != w.lastRequest && !w.narrowed:
			w.queued, w.lastRequest, w.since = queued, lastRequest, now
		case w.narrowed && now-w.since > admission.StallGrace: // it has stopped reading again
			c.setUnsentLimit(maxUnsent)
			w.narrowed = false
		case w.since < oldest:
			stalled, oldest = c, w.since
		}
	}
	return stalled
}

func (c *sock) setUnsentLimit(n int) { limitUnsent(c.fd, n) }
func (c *sock) unacknowledged() int  { return queueSize(c.fd, syscall.TIOCOUTQ) }

// widen offers the loop's share of the allowance to its TCP connections that are blocked in both directions.
func (l *loop) widen() {
	var blocked []blockedSender
	for c := l.writes.first; c != nil; c = c.next {
		if c.readable && !c.writable && c.ip() != "" {
			blocked = append(blocked, blockedSender{c, c.due - l.server.env.WriteTimeout})
		}
	}
	share := int(l.server.env.Buffers.Limit()) / len(l.server.loops.all)
	if stalled, ok := l.sendQueues.widen(blocked, share, l.now()).(*sock); ok {
		l.server.env.Gate.Reclaimed[admission.StallReply].Add(1)
		stalled.behind = true // discard its queue
		l.remove(stalled)
	}
}
