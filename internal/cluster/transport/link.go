package transport

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"time"

	pb "go.etcd.io/raft/v3/raftpb"

	"weensydb/internal/base/chans"
	"weensydb/internal/base/sys/netconn"
)

// A link sends Raft messages and reports to one peer, and keeps a connection open for them.
//
// While it is connected, a second link carries the log entries. On one connection, a heartbeat or a
// vote would wait for all entries before it, including those in the kernel's buffers, and a large
// entry on a slow network would cause an election. Raft tolerates the reordering.
type link struct {
	t     *Transport
	kind  kind // kindRaft or kindEntries
	id    uint64
	addr  string
	queue queue

	ctx    context.Context
	cancel context.CancelFunc
	redial chan struct{} // has a token when the peer has connected to this node, or disconnected

	nonce   atomic.Uint64 // of the peer's process, or 0
	current atomic.Pointer[outbound]

	roundTrips roundTripTimer // unused for kindEntries
}

// An outbound is an established connection of a link.
type outbound struct {
	*conn
	nonce   uint64
	heard   atomic.Pointer[time.Time] // the last acknowledgement
	entries *link                     // nil unless the kind is kindRaft

	socket  *eagerSocket
	writing sync.Mutex // guards out
	out     *bufio.Writer
}

// batchBytes is the size of the write buffer, and of the largest entries that sendNow takes.
const batchBytes = 64 << 10

var errQueueFull = errors.New("the send queue is full")

// startLink returns a link that runs until it is cancelled or ctx ends.
func (t *Transport) startLink(ctx context.Context, k kind, id uint64, addr string) *link {
	l := &link{t: t, kind: k, id: id, addr: addr, redial: make(chan struct{}, 1)}
	l.queue.ready = make(chan struct{}, 1)
	l.roundTrips.began, l.roundTrips.origin = time.Now(), rand.Uint64()
	l.ctx, l.cancel = context.WithCancel(ctx)
	t.tasks.Go(l.run)
	return l
}

// peerConnected notes that the peer is reachable. A connection to its former process, or one that
// has been silent, is replaced at once.
func (l *link) peerConnected(nonce uint64) {
	l.nonce.Store(nonce)
	if o := l.current.Load(); o != nil {
		if o.nonce == nonce && time.Since(*o.heard.Load()) < l.t.silence()/2 {
			return
		}
		o.close()
	}
	chans.Signal(l.redial)
}

func (l *link) run() {
	for wasRefused := false; ; {
		o, err := l.open()
		if err == nil {
			err = l.serve(o)
		} else if l.kind == kindRaft && !l.t.receivesFrom(l.id) {
			err = GoneError{err}
		}
		if l.ctx.Err() != nil {
			return
		}
		l.queue.take(nil) // Raft sends again what is still needed
		l.t.Handler.Unreachable(l.id, err)
		pause := l.t.Timeout / 10
		_, refused := errors.AsType[*Refusal](err)
		if refused && wasRefused { // a node that has just been added refuses until it has stored its identity
			pause = l.t.Timeout / 2
		}
		wasRefused = refused
		select {
		case <-time.After(pause):
		case <-l.redial:
		case <-l.ctx.Done():
			return
		}
	}
}

func (l *link) open() (*outbound, error) {
	c, err := l.connect()
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(l.ctx, l.t.silence())
	defer cancel()
	answer, err := c.greet(ctx, l.t.hello(l.kind, l.id))
	if err != nil {
		return nil, err
	}
	l.nonce.Store(answer.Nonce)
	o := &outbound{conn: c, nonce: answer.Nonce, socket: newEagerSocket(c.raw), out: bufio.NewWriterSize(c, batchBytes)}
	netconn.SocketOf(c.Conn).Conn = o.socket
	o.heard.Store(new(time.Now()))
	if l.kind == kindRaft {
		o.entries = l.t.startLink(l.ctx, kindEntries, l.id, l.addr)
	}
	return o, nil
}

// connect returns the result of the first of several overlapping attempts. A slow network or
// resolver gets its time, and yet the end of a partition is noticed soon.
func (l *link) connect() (*conn, error) {
	type result struct {
		c   *conn
		err error
	}
	results := make(chan result)
	var attempts sync.WaitGroup
	defer attempts.Wait()
	ctx, cancel := context.WithCancel(l.ctx)
	defer cancel()
	again := time.NewTicker(l.t.silence() / 4)
	defer again.Stop()
	for {
		attempts.Go(func() {
			c, err := l.t.dialer().connect(ctx, l.addr)
			select {
			case results <- result{c, err}:
			case <-ctx.Done():
				if err == nil {
					c.close()
				}
			}
		})
		select {
		case r := <-results:
			return r.c, r.err
		case <-ctx.Done():
			return nil, ctx.Err()
		case <-l.redial:
		case <-again.C:
			if stale, _ := l.queue.take(nil); len(stale) > 0 {
				l.t.Handler.Unreachable(l.id, fmt.Errorf("no answer from %s", l.addr))
			}
		}
	}
}

// serve sends on o until it fails or the link ends.
func (l *link) serve(o *outbound) error {
	if o.entries != nil {
		defer o.entries.cancel()
	}
	l.current.Store(o)
	defer l.current.Store(nil)
	stop := context.AfterFunc(l.ctx, func() { time.AfterFunc(flushTime, o.close) })
	defer stop()
	dead := make(chan struct{})
	var cause error
	go func() {
		defer close(dead)
		cause = o.watch(l.t.silence())
		o.close() // ends a blocked write
	}()
	if l.send(o, dead) == nil {
		o.writing.Lock()
		o.socket.blocking(o.CloseWrite) // the peer closes when it has read everything
		o.writing.Unlock()
	} else {
		o.close()
	}
	<-dead
	return fmt.Errorf("connection to %s lost: %w", l.addr, cause)
}

// watch reads acknowledgements until they stop.
func (o *outbound) watch(silence time.Duration) error {
	var acks [64]byte
	for {
		o.SetReadDeadline(time.Now().Add(silence))
		if _, err := o.Read(acks[:]); err != nil {
			return err
		}
		o.heard.Store(new(time.Now()))
	}
}

// put writes or queues a message. It never blocks.
func (l *link) put(m *pb.Message) {
	if o := l.current.Load(); o == nil || !o.divert(m) && !l.sendNow(o, m) {
		l.queue.put(m)
	}
}

// divert passes m to the link for entries, if it belongs there. Appends without entries do, since a
// follower would reject one that arrived early. MsgTimeoutNow stays behind the last commit index,
// unless its sender abdicates.
func (o *outbound) divert(m *pb.Message) bool {
	ordered := m.GetType() == pb.MsgApp || m.GetType() == pb.MsgTimeoutNow && !abdicates(m)
	if o.entries == nil || !ordered {
		return false
	}
	o.entries.put(m)
	return true
}

// sendNow writes a small message without waking the link's goroutine, if that is idle. It never
// blocks. A failure shows when that goroutine writes next.
func (l *link) sendNow(o *outbound, m *pb.Message) bool {
	if entryBytes(m) > batchBytes || !o.writing.TryLock() {
		return false
	}
	defer o.writing.Unlock()
	if o.socket.behind() || !l.queue.empty() {
		return false
	}
	writeMessage(o.out, m)
	if o.out.Flush() != nil || o.socket.behind() {
		chans.Signal(l.queue.ready)
	}
	return true
}

// send writes all that is queued in one batch at a time. It returns nil when the link has ended
// or the connection is dead.
func (l *link) send(o *outbound, dead <-chan struct{}) error {
	reports := time.NewTicker(l.t.Timeout / 4)
	defer reports.Stop()
	var batch []*pb.Message
	for ended, reportDue := false, true; ; {
		var dropped bool
		o.writing.Lock()
		err := o.socket.blocking(func() error {
			if reportDue {
				l.report(o.out)
			}
			batch, dropped = l.queue.take(batch)
			for _, m := range batch {
				if !o.divert(m) { // it may have been queued before the connection existed
					writeMessage(o.out, m)
				}
			}
			return o.out.Flush()
		})
		o.writing.Unlock()
		clear(batch)
		if err != nil || ended {
			return err
		}
		reportDue = false
		if dropped {
			l.t.Handler.Unreachable(l.id, errQueueFull)
		}
		select {
		case <-l.queue.ready:
		case <-reports.C:
			reportDue = true
		case <-l.ctx.Done():
			ended = true
		case <-dead:
			return nil
		}
	}
}

// report also keeps an idle connection alive.
func (l *link) report(out *bufio.Writer) {
	if l.kind == kindEntries { // a report that was delayed here would replace a newer one
		out.Write([]byte{0, 0, 0, 1, frameIdle})
		return
	}
	r := l.t.Handler.OwnReport()
	if r.Clock == 0 {
		r.Clock = time.Now().UnixMilli()
	}
	l.roundTrips.stamp(&r, l.t.Timeout)
	writeReport(out, r)
}
