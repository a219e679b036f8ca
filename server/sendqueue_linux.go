package server

import (
	"syscall"
	"time"
	"unsafe"
)

// sendQueues limits what the kernel queues for a loop's connections. By default that is up to
// 4 MiB for each client that does not read. TCP_NOTSENT_LOWAT limits only the bytes that are not
// in flight, so unlike SO_SNDBUF it costs no throughput on a long path.
//
// Some clients send a whole pipeline before they read, and deadlock unless the replies can be
// queued. So the limit is raised for a connection that is blocked while its client is still
// sending, out of an allowance as large as the buffer budget. It is raised all the way at once:
// clients that each had a part of what they need would deadlock together.
type sendQueues struct {
	widened map[*sock]*wideQueue
	newest  bool          // whether the newest or the oldest blocked connection is next
	due     time.Duration // when to call widen, by the loop's clock; 0: never
}

// A wideQueue is the last observed state of a connection that uses the allowance.
type wideQueue struct {
	queued      int // bytes
	lastRequest int64
	since       time.Duration // when either changed
	narrowed    bool          // the limit is minUnsent again, and the queue is draining
}

const (
	minUnsent     = 32 << 10
	maxUnsent     = 4 << 20
	widenInterval = 20 * time.Millisecond
	wideGrace     = 3 * stallGrace

	tcpNotSentLowat = 25 // TCP_NOTSENT_LOWAT in linux/tcp.h
)

// limitUnsent has no effect on a Unix socket, whose send buffer is small and fixed.
func limitUnsent(fd, n int) { syscall.SetsockoptInt(fd, syscall.IPPROTO_TCP, tcpNotSentLowat, n) }

// sendQueueSize returns how many bytes the client has not acknowledged.
func sendQueueSize(fd int) int {
	var n int32
	syscall.Syscall(syscall.SYS_IOCTL, uintptr(fd), syscall.TIOCOUTQ, uintptr(unsafe.Pointer(&n)))
	return int(n)
}

// widen raises the limit of connections that are blocked in both directions, as far as the allowance
// goes. The kernel then reports them as writable.
func (l *loop) widen() {
	q := &l.sendQueues
	q.due = 0
	if q.widened == nil {
		q.widened = map[*sock]*wideQueue{}
	}
	slots := max(1, int(l.server.env.Buffers.Limit())/maxUnsent/len(l.server.loops.all))
	stalled := l.observeWidened()
	for c := l.nextBlocked(); c != nil; c = l.nextBlocked() {
		if len(q.widened) >= slots {
			if q.due = l.now() + widenInterval; stalled != nil {
				l.server.env.stats.reclaimed[stallReply].Add(1)
				stalled.behind = true // discard its queue
				l.remove(stalled)
			}
			return
		}
		limitUnsent(c.fd, maxUnsent)
		q.widened[c], q.newest = &wideQueue{since: l.now()}, !q.newest
	}
}

// observeWidened resets the limit of the connections whose clients have started to read. It returns
// the one that has stalled longest, if that is beyond wideGrace.
func (l *loop) observeWidened() (stalled *sock) {
	oldest := l.now() - wideGrace
	for c, w := range l.sendQueues.widened {
		queued, lastRequest := sendQueueSize(c.fd), c.lastRequest.Load()
		if queued < w.queued || queued <= minUnsent {
			limitUnsent(c.fd, minUnsent)
			w.narrowed = true
		}
		if w.narrowed {
			l.sendQueues.due = l.now() + widenInterval
		}
		switch {
		case w.narrowed && queued <= 4*minUnsent:
			delete(l.sendQueues.widened, c)
		case queued != w.queued || lastRequest != w.lastRequest && !w.narrowed:
			w.queued, w.lastRequest, w.since = queued, lastRequest, l.now()
		case w.narrowed && l.now()-w.since > stallGrace: // it has stopped reading again
			limitUnsent(c.fd, maxUnsent)
			w.narrowed = false
		case w.since < oldest:
			stalled, oldest = c, w.since
		}
	}
	return stalled
}

// nextBlocked returns a TCP connection that waits for the allowance, or nil.
func (l *loop) nextBlocked() (found *sock) {
	for c := l.writes.first; c != nil && (found == nil || l.sendQueues.newest); c = c.next {
		if c.readable && !c.writable && l.sendQueues.widened[c] == nil && c.ip() != "" {
			found = c
		}
	}
	return found
}
