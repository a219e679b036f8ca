package server

import (
	"os"
	"slices"
	"sync/atomic"
	"syscall"
	"time"

	"weensydb/internal/backend/admission"
	"weensydb/internal/base/lockcheck"
)

// connQueues applies sendQueues to the portable driver, which on Linux serves wrapped sockets such
// as TLS. A TLS write cannot be resumed after a timeout, so a timer raises the limit from outside.
type connQueues struct {
	queues sendQueues // used only by poll

	mu      lockcheck.Mutex // guards the rest, and connQueue.listed
	slow    []*connQueue    // connections with a slow write
	polling bool
}

// pollInterval is longer than widenInterval because a poll makes system calls for each slow connection.
const pollInterval = 100 * time.Millisecond

// A connQueue is the send queue of a conn. It is nil if the conn has no TCP socket.
type connQueue struct {
	*conn
	raw       syscall.RawConn
	timer     *time.Timer // fires during a slow write
	writing   atomic.Bool
	slowSince atomic.Int64 // when the timer last fired, as uptime
	listed    bool         // in connQueues.slow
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

// drain waits until the client has read most of a widened queue, which would leave the allowance
// if the socket were closed. It fails after WriteTimeout without progress.
func (q *connQueue) drain() error {
	var deadline time.Time
	for last := 0; q != nil && !q.server.stopped(); time.Sleep(pollInterval) {
		switch queued := q.unacknowledged(); {
		case queued <= drainedQueue:
			return nil
		case queued != last:
			last, deadline = queued, time.Now().Add(q.server.env.WriteTimeout)
		case time.Now().After(deadline):
			q.reset()
			return os.ErrDeadlineExceeded
		}
	}
	return nil
}

func (qs *connQueues) add(q *connQueue) {
	q.slowSince.Store(int64(time.Since(q.server.env.stats.Started)))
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
	var blocked []blockedSender
	for _, q := range slow {
		if q.size(syscall.TIOCINQ) > 0 {
			blocked = append(blocked, blockedSender{q, time.Duration(q.slowSince.Load())})
		}
	}
	if stalled, ok := qs.queues.widen(blocked, int(e.Buffers.Limit()), time.Since(e.stats.Started)).(*connQueue); ok {
		e.Gate.Reclaimed[admission.StallReply].Add(1)
		stalled.reset()
		stalled.cut()
	}
	time.AfterFunc(pollInterval, func() { qs.poll(e) })
}
