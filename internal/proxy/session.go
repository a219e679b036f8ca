package proxy

import (
	"cmp"
	"errors"
	"io"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"weensydb/internal/backend"
	"weensydb/internal/backend/admission"
	"weensydb/internal/base/chans"
	"weensydb/internal/base/sys/netconn"
	"weensydb/internal/base/sys/rawsock"
	"weensydb/internal/clients/handshake"
	"weensydb/internal/wire"
)

const (
	// patience is how long a batch executes before the session watches for the departure of its client.
	patience = 50 * time.Millisecond

	// departureInterval limits how often a departure is passed on, because each costs a handshake.
	departureInterval = 100 * time.Millisecond

	// After a last reply, a session discards input up to these limits. Closing at once could discard the reply.
	lingerTime  = time.Second
	lingerBytes = 1 << 20
)

// A session serves one client. Usually one goroutine reads a batch, executes it and sends the replies. If the client
// may send more meanwhile, or may give up, a second one reads ahead.
type session struct {
	listener *Listener
	socket   net.Conn
	conn     net.Conn // socket, with cheaper transfers
	place    admission.Place
	queue    *queue
	in       input
	out      output
	dialect  wire.Dialect // known from the first batch on
	rider

	timer    *time.Timer   // starts readAhead
	alarmSet atomic.Bool   // see setAlarm
	ahead    bool          // readAhead has the input
	gaveUp   chan struct{} // closed when the client has waited for a reply, and left

	// Like out, these belong to the leader of a convoy that has batches of the session.
	failure  error            // why the client is to be closed
	deserted bool             // only its quiet writes are still executed
	lost     int              // quiet writes that it has given up
	refusals backend.Refusals // of its quiet writes

	exchanging *upstream // or nil

	login  *credentials // of the client, or nil
	own    *upstream    // has that login; may be nil
	pinned bool         // it counts towards maxPinned

	mu         sync.Mutex // guards the rest
	borrowed   *upstream  // exchanging, once the requests are sent
	halfClosed bool       // that connection cannot be used again
}

func newSession(l *Listener, socket net.Conn) *session {
	p := l.proxy
	s := &session{listener: l, socket: socket, conn: rawsock.Wrap(socket), gaveUp: make(chan struct{})}
	s.queue = newQueue(&l.order)
	account := admission.Account{Budget: p.gate.Budget, Counters: &p.gate.Counters}
	s.in = input{listener: l, session: s, conn: s.conn, queue: s.queue, account: account, closing: make(chan struct{})}
	s.in.buf = make([]byte, 0, smallBuffer)
	s.in.parser = wire.Parser{Dialect: wire.Memcache, MaxItemSize: p.maxValue, LongGets: true, MaxGet: int32(p.maxValue)}
	s.out = output{listener: l, conn: s.conn, account: account, waiting: s.stall}
	return s
}

func (s *session) serve() {
	defer s.conn.Close()
	next := moreRequests
	var err error
	for next == moreRequests && err == nil {
		if next, err = s.step(); next == endOfInput && err == nil && s.in.unread && !s.handOver() {
			next = moreRequests
		}
	}
	s.closeOwn()
	if err == nil && next == pin {
		err = s.pin()
	}
	if s.pinned {
		s.listener.proxy.pinned.Add(-1)
	}
	s.discardQueue()
	s.in.account.Release()
	s.out.flush()
	if err != nil {
		s.listener.noteFailure(err, s.lost)
	}
	if err == nil && next != endOfInput || errors.Is(err, handshake.ErrRejected) {
		s.linger()
	}
}

// handOver passes the client to the next process if that could serve it. Otherwise the session goes on draining.
func (s *session) handOver() bool {
	s.in.stays = true
	stateless := s.login == nil && !s.out.muted && !s.out.broken && s.refusals.Empty()
	return stateless && s.listener.keep(Client{s.socket, s.in.pastLogin})
}

// step has the next batch executed, together with the queued ones that need not wait for another client.
func (s *session) step() (sequel, error) {
	if !s.ahead {
		b := s.in.read()
		s.dialect = s.in.parser.Dialect
		s.queue.add(b, false)
		s.place.Activate()
	}
	first := s.queue.front()
	s.ahead = s.ahead && !first.endsReadAhead
	scheduled := !s.ahead && first.next == moreRequests && s.startReadAhead(first)
	batches := s.execute(first)
	if scheduled {
		s.ahead = !s.timer.Stop()
	}
	last := batches[len(batches)-1]
	next := last.next
	s.ahead = s.ahead && (last == first || !last.endsReadAhead)
	s.finish(batches)
	s.out.flush()
	s.endMutedOutput(next)
	return next, s.failure
}

// execute returns the leading batches of the queue that are finished, or have failed. There is at least one.
func (s *session) execute(first *batch) []*batch {
	if len(first.written) > 0 && !first.quiet {
		s.setAlarm()
	}
	time.Sleep(first.graceLeft())
	if first.mayLogIn {
		if err := s.decideLogin(first); err != nil {
			s.fail(first.requests, err)
			return []*batch{first}
		}
	}
	for {
		batches := s.travel(first)
		if n := len(batches) - 1; s.failure == nil && len(batches[n].rest()) > 0 {
			batches = batches[:n]
		}
		if len(batches) > 0 {
			return batches
		}
	}
}

// setAlarm has the writes marked as overdue that stay for patience, or at most twice as long. A timer for each would
// cost a thread's wake-up.
func (s *session) setAlarm() {
	if !s.alarmSet.CompareAndSwap(false, true) {
		return
	}
	o := &s.listener.order
	entered := o.entered.Load()
	time.AfterFunc(patience, func() {
		s.alarmSet.Store(false)
		if younger := o.markOverdue(s.queue, entered); younger {
			s.setAlarm()
		}
	})
}

// fail gives up requests of the session.
func (s *session) fail(requests []request, err error) {
	s.failure = cmp.Or(s.failure, err)
	s.lost += count(requests, request.quietWrite)
}

// finish removes the leading batches of the queue.
func (s *session) finish(batches []*batch) {
	for _, b := range batches {
		if b.sent == 0 { // It was in no convoy.
			s.listener.order.leave(b, true)
		}
	}
	s.queue.finish(len(batches))
}

// startReadAhead does so at once, or else reports that it has set the timer.
func (s *session) startReadAhead(last *batch) (scheduled bool) {
	switch {
	// Before another client can overtake a write, the order must know whether its client has left or has sent more.
	case last.endsQuietly() || len(last.written) > 0:
		s.ahead = true
		go s.readAhead()
		return false
	case s.timer == nil:
		s.timer = time.AfterFunc(patience, s.readAhead)
	default:
		s.timer.Reset(patience)
	}
	return true
}

// readAhead adds batches to the queue, until one finds it empty or ends the input.
func (s *session) readAhead() {
	for done := false; !done; {
		awaitsReply := !s.in.quiet
		b := s.in.read()
		if b.next == endOfInput && awaitsReply && s.in.waited && s.queue.length() > 0 && s.out.silent() {
			s.noteDeparture()
		}
		done = s.queue.add(b, true)
	}
}

// noteDeparture lets the node see that a client has given up, which is how it notices an overload. It still answers,
// but gives up writes that wait for a leader, and cannot tell which are quiet.
func (s *session) noteDeparture() {
	close(s.gaveUp)
	s.listener.counters.Departures.Add(1)
	s.mu.Lock()
	u := s.borrowed
	passOn := u != nil && !u.quietWrites && s.listener.departures.allow(departureInterval)
	s.halfClosed = passOn
	s.mu.Unlock()
	if passOn {
		u.closeWrite()
	}
}

// setBorrowed replaces the connection that noteDeparture may half-close, and reports whether that has happened.
func (s *session) setBorrowed(u *upstream) (halfClosed bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	halfClosed = s.halfClosed
	s.borrowed, s.halfClosed = u, false
	return halfClosed
}

// stall is called when the session waits for a slow client. Its connection then no longer counts towards the pool's limit.
func (s *session) stall() {
	if u := s.exchanging; u != nil {
		u.target.pool(u.dialect).setAside(u)
		u.conn.SetWriteDeadline(time.Time{}) // The node may not read either.
	}
}

// discardQueue stops the goroutine that reads ahead, and drops its batches.
func (s *session) discardQueue() {
	close(s.in.closing)
	if s.ahead {
		s.in.interrupt()
	}
	for s.ahead {
		b := s.queue.front()
		s.lost += count(b.rest(), request.quietWrite)
		s.ahead = !b.endsReadAhead
		s.finish([]*batch{b})
	}
}

// linger closes the sending side, and discards what the client still sends.
func (s *session) linger() {
	netconn.CloseWrite(s.conn)
	s.conn.SetReadDeadline(time.Now().Add(lingerTime))
	if chans.IsClosed(s.listener.stopping) {
		s.conn.SetReadDeadline(time.Now().Add(drainPause))
	}
	io.CopyN(io.Discard, s.conn, lingerBytes)
}

func count(requests []request, is func(request) bool) (n int) {
	for _, q := range requests {
		if is(q) {
			n++
		}
	}
	return n
}

// cut ends the transfers of the session. Any goroutine may call it.
func (s *session) cut() {
	s.conn.Close()
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.borrowed != nil {
		s.borrowed.socket.Close()
	}
}
