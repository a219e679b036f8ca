package server

import (
	"slices"
	"sync/atomic"
	"syscall"
	"time"

	"weensydb/lockcheck"
)

// connQueues applies sendQueues to the portable driver, which on Linux serves wrapped sockets such
// as TLS. A TLS write cannot be resumed after a timeout, so a timer raises the limit from outside.
type connQueues struct {
	queues sendQueues // used only by poll

	mu      lockcheck.Mutex // guards the rest, and connQueue.listed
	slow    []*connQueue    // connections with a slow write, oldest first
	polling bool
}

// pollInterval is longer than widenInterval because a poll makes a system call per slow connection.
const pollInterval = 100 * time.Millisecond

// A connQueue is the send queue of a conn. It is nil if the conn has no TCP socket.
type connQueue struct {
	*conn
	raw     syscall.RawConn
	timer   *time.Timer // fires during a slow write
	writing atomic.Bool
	listed  bool // in connQueues.slow
}

func newConnQueue(c *conn) *connQueue {
	tcp := tcpSocket(c.nc)
	if tcp == nil {
		return nil
	}
	raw, err := tcp.SyscallConn()
	if err != nil {
		return nil
	}
	q := &connQueue{conn: c, raw: raw}
	q.setUnsentLimit(minUnsent)
	return q
}

func (q *connQueue) setUnsentLimit(n int) {
	q.raw.Control(func(fd uintptr) { limitUnsent(int(fd), n) })
}

func (q *connQueue) unacknowledged() int { return q.size(syscall.TIOCOUTQ) }

func (q *connQueue) size(queue uintptr) (n int) {
	q.raw.Control(func(fd uintptr) { n = queueSize(int(fd), queue) })
	return n
}

func (q *connQueue) beginWrite() {
	if q == nil {
		return
	}
	q.writing.Store(true)
	if q.timer == nil {
		q.timer = time.AfterFunc(widenInterval, func() { q.server.connQueues.add(q) })
	} else {
		q.timer.Reset(widenInterval)
	}
}

func (q *connQueue) endWrite() {
	if q != nil {
		q.timer.Stop()
		q.writing.Store(false)
	}
}

func (qs *connQueues) add(q *connQueue) {
	qs.mu.Lock()
	defer qs.mu.Unlock()
	if !q.listed {
		q.listed, qs.slow = true, append(qs.slow, q)
	}
	if !qs.polling {
		qs.polling = true
		go qs.poll(&q.server.env)
	}
}

// poll offers the allowance to the connections that are blocked in both directions. It repeats
// while any write is slow or any queue is widened.
func (qs *connQueues) poll(e *env) {
	qs.mu.Lock()
	qs.slow = slices.DeleteFunc(qs.slow, func(q *connQueue) bool {
		q.listed = q.writing.Load()
		return !q.listed
	})
	slow := slices.Clone(qs.slow)
	active := len(slow)+len(qs.queues.widened) > 0
	qs.polling = active
	qs.mu.Unlock()
	if !active {
		return
	}
	var blocked []sender
	for _, q := range slow {
		if q.size(syscall.TIOCINQ) > 0 {
			blocked = append(blocked, q)
		}
	}
	if stalled, ok := qs.queues.widen(blocked, int(e.Buffers.Limit()), time.Since(e.stats.started)).(*connQueue); ok {
		e.stats.reclaimed[stallReply].Add(1)
		stalled.reset()
		stalled.cut()
	}
	time.AfterFunc(pollInterval, func() { qs.poll(e) })
}
