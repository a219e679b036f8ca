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
// sending, out of an allowance as large as the buffer budget.
type sendQueues struct {
	widened map[*sock]int // limits above minUnsent, in bytes
	due     time.Duration // when to call widen, by the loop's clock; 0: never
}

const (
	minUnsent     = 32 << 10
	maxUnsent     = 4 << 20
	widenInterval = 20 * time.Millisecond

	tcpNotSentLowat = 25 // TCP_NOTSENT_LOWAT in linux/tcp.h
)

// limitUnsent fails on a Unix socket, whose send buffer is small and fixed.
func limitUnsent(fd, n int) bool {
	return syscall.SetsockoptInt(fd, syscall.IPPROTO_TCP, tcpNotSentLowat, n) == nil
}

// sendQueueEmpty reports whether the client has acknowledged all that was sent.
func sendQueueEmpty(fd int) bool {
	var n int32
	_, _, errno := syscall.Syscall(syscall.SYS_IOCTL, uintptr(fd), syscall.TIOCOUTQ, uintptr(unsafe.Pointer(&n)))
	return errno == 0 && n == 0
}

// widen resets the limit of the connections that have caught up, and doubles it for those that are
// blocked in both directions. The kernel reports them as writable.
func (l *loop) widen() {
	q := &l.sendQueues
	q.due = 0
	if q.widened == nil {
		q.widened = map[*sock]int{}
	}
	free := max(maxUnsent, int(l.server.env.Buffers.Limit())/len(l.server.loops.all))
	for c, limit := range q.widened {
		if !c.behind && sendQueueEmpty(c.fd) {
			limitUnsent(c.fd, minUnsent)
			delete(q.widened, c)
		} else {
			free -= limit
		}
	}
	for c := l.writes.last; c != nil; c = c.prev {
		had := q.widened[c]
		limit := 2 * max(had, minUnsent)
		if !c.readable || limit > maxUnsent {
			continue
		}
		q.due = l.now() + widenInterval
		if limit-had <= free && limitUnsent(c.fd, limit) {
			q.widened[c] = limit
			free -= limit - had
		}
	}
}
