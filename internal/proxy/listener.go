package proxy

import (
	"context"
	"errors"
	"io"
	"log/slog"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"weensydb/internal/base/sys/netconn"
	"weensydb/internal/wire"
)

// A Listener relays the clients of one socket. It is safe for concurrent use, except that SetTarget and Adopt must
// not overlap with Close or HandOver.
type Listener struct {
	proxy    *Proxy
	socket   net.Listener
	logger   *slog.Logger
	target   atomic.Pointer[target]
	order    writeOrder
	stamps   stampSupply
	counters Counters
	running  sync.WaitGroup

	departures, warnings throttle
	closings             sync.Map // a *throttle for each message of logClosed

	stopping  chan struct{}     // closed when Close begins
	stoppedAt time.Time         // set before that
	drainTime time.Duration     // likewise
	keep      func(Client) bool // likewise, by HandOver
	cutOff    chan struct{}     // closed when Close stops waiting for requests

	mu       sync.Mutex // guards sessions
	sessions map[*session]struct{}
}

// Counters are the statistics of a Listener. They only increase.
type Counters struct {
	Accepted   atomic.Uint64 // clients
	Departures atomic.Uint64 // clients that gave up waiting for a reply
	Requests   atomic.Uint64 // that were finished, other than those of pinned clients
	Retries    atomic.Uint64 // of batches
	Dials      atomic.Uint64 // connections to nodes

	Unknown    atomic.Uint64 // clients that were closed because the outcome of a write was unknown
	Failed     atomic.Uint64 // clients that were closed because a request could not be executed
	Shed       atomic.Uint64 // clients that were closed for lack of memory
	Slow       atomic.Uint64 // clients that were closed because they did not read their replies, or finish a request
	LostWrites atomic.Uint64 // quiet writes that were not executed, or may not have been
}

// Addr returns that of the socket.
func (l *Listener) Addr() net.Addr { return l.socket.Addr() }

// Counters returns the statistics, which keep changing.
func (l *Listener) Counters() *Counters { return &l.counters }

// Ready returns nil if a node with a leader has just answered, and otherwise why requests would be held.
func (l *Listener) Ready() error { return l.target.Load().ready() }

// Pools returns the number of pooled connections, and of the clients that wait for one.
func (l *Listener) Pools() (connections, waiters int) {
	t := l.target.Load()
	connections, waiters = t.text.state()
	moreConnections, moreWaiters := t.binary.state()
	return connections + moreConnections, waiters + moreWaiters
}

// SetTarget sends new requests to other servers, or with other credentials. It closes no client.
func (l *Listener) SetTarget(config Target) {
	old := l.target.Load()
	l.target.Store(openTarget(config, old, &l.counters, l.logger))
	if old != nil {
		old.close()
	}
}

// version returns the reply to that request, or "" if a node has to give it.
func (l *Listener) version() string {
	t := l.target.Load()
	if t.down() {
		return ""
	}
	return t.status.Load().version
}

// A Client passes from one process to the next.
type Client struct {
	Conn      net.Conn
	PastLogin bool // no further set can be a login
}

// Adopt serves a client, which another process may have accepted.
func (l *Listener) Adopt(c Client) {
	socket := c.Conn
	s, gate := newSession(l, socket), l.proxy.gate
	s.in.pastLogin = c.PastLogin
	if !gate.Enter(&s.place, "") {
		l.logClosed("refused a client at the connection limit; raise --max-conns", gate.Rejected.Load())
		gate.Refuse(socket, func() { refuse(socket) })
		return
	}
	l.counters.Accepted.Add(1)
	s.place.ExpectRequest(func() {
		l.noteClosed(&l.counters.Slow, "closed a client without a request at the connection limit; raise --max-conns")
		socket.Close()
	})
	l.mu.Lock()
	l.sessions[s] = struct{}{}
	l.mu.Unlock()
	l.running.Go(func() {
		s.serve()
		s.place.Leave()
		l.mu.Lock()
		delete(l.sessions, s)
		l.mu.Unlock()
	})
}

// refuse tells a client that the connection limit is reached, in the words of the server.
func refuse(socket net.Conn) {
	defer socket.Close()
	socket.SetDeadline(time.Now().Add(lingerTime))
	socket.Write(wire.AppendLine(nil, wire.ErrManyConns))
	netconn.CloseWrite(socket)
	io.CopyN(io.Discard, socket, lingerBytes)
}

// noteFailure counts a client that is closed with unanswered requests, of which so many are quiet writes.
func (l *Listener) noteFailure(err error, lost int) {
	if errors.Is(err, errUnknownOutcome) {
		l.counters.Unknown.Add(1)
	} else {
		l.counters.Failed.Add(1)
	}
	total := l.counters.LostWrites.Add(uint64(lost))
	if l.warnings.allow(time.Second) {
		l.logger.Warn("closed a client with unanswered requests", "error", err, "dropped_writes", total)
	}
}

// noteClosed counts and logs a client that is closed for another reason.
func (l *Listener) noteClosed(counter *atomic.Uint64, message string) {
	l.logClosed(message, counter.Add(1))
}

func (l *Listener) logClosed(message string, total uint64) {
	t, _ := l.closings.LoadOrStore(message, new(throttle))
	if t.(*throttle).allow(time.Second) {
		l.logger.Warn(message, "total", total)
	}
}

// Close closes the socket, and each client once its requests are answered and it has had closeTime to send more. When
// ctx ends, it closes the others.
func (l *Listener) Close(ctx context.Context) { l.HandOver(ctx, nil) }

// HandOver is Close, but stops reading from each client at a pause between two requests. Once its requests are answered, a
// client without a login or other state is passed to keep, which duplicates the descriptor, or else reports false.
// Several goroutines call keep at once.
func (l *Listener) HandOver(ctx context.Context, keep func(Client) bool) {
	l.stoppedAt, l.keep, l.drainTime = time.Now(), keep, closeTime
	if keep != nil {
		l.drainTime = handOverTime
	}
	close(l.stopping)
	l.socket.Close()
	l.eachSession(func(s *session) {
		s.in.interrupt()
		s.out.interrupt()
	})
	stopped := make(chan struct{})
	go func() {
		l.running.Wait()
		close(stopped)
	}()
	select {
	case <-stopped:
	case <-ctx.Done():
	}
	close(l.cutOff)
	l.eachSession((*session).cut)
	l.target.Load().close()
	<-stopped
}

// drainLeft returns how long a Listener that stops still serves a client that was last heard at that time.
func (l *Listener) drainLeft(heard time.Time) time.Duration {
	return l.drainTime - max(time.Since(l.stoppedAt), time.Since(heard))
}

func (l *Listener) eachSession(f func(*session)) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for s := range l.sessions {
		f(s)
	}
}

// A throttle limits how often something happens. The zero value is ready, and it is safe for concurrent use.
type throttle struct{ last atomic.Pointer[time.Time] }

func (t *throttle) allow(interval time.Duration) bool {
	now, last := time.Now(), t.last.Load()
	return (last == nil || now.Sub(*last) >= interval) && t.last.CompareAndSwap(last, &now)
}
