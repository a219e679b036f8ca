package proxy

import (
	"errors"
	"io"
	"net"
	"slices"
	"sync"
	"time"

	"weensydb/internal/backend"
	"weensydb/internal/backend/admission"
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

	timer   *time.Timer   // starts readAhead
	ahead   bool          // readAhead has the input
	gaveUp  chan struct{} // closed when the client has waited for a reply, and left
	stalled bool          // the queue is unordered
	lost    int           // quiet writes that it has given up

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
	s.in = input{listener: l, conn: s.conn, queue: s.queue, account: account, closing: make(chan struct{})}
	s.in.buf = make([]byte, 0, smallBuffer)
	s.in.parser = wire.Parser{Dialect: wire.Memcache, MaxItemSize: p.maxValue, LongGets: true}
	s.out = output{conn: s.conn, account: account, buffers: &p.buffers, waiting: s.stall}
	return s
}

func (s *session) serve() {
	defer s.conn.Close()
	next := moreRequests
	var err error
	for next == moreRequests && err == nil {
		next, err = s.step()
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
	if err != nil {
		s.listener.noteFailure(err, s.lost)
	}
	if err == nil && next != endOfInput || errors.Is(err, handshake.ErrRejected) {
		s.linger()
	}
	if err == nil && s.in.unread && !s.in.stateful.Load() && !s.out.broken {
		s.listener.keep(s.socket)
	}
}

// step executes the next batch, together with the queued ones that need not wait for another client.
func (s *session) step() (sequel, error) {
	if !s.ahead {
		s.queue.add(s.in.read(), false)
		s.place.Activate()
	}
	batches := s.queue.front()
	first, requests, n := batches[0], slices.Clip(batches[0].requests), 1
	for ; n < len(batches) && !s.blocked(batches[n]); n++ {
		requests = append(requests, batches[n].requests...)
	}
	last := batches[n-1]
	next := last.next
	s.ahead = s.ahead && !last.endsReadAhead

	scheduled := !s.ahead && next == moreRequests && s.startReadAhead(last)
	unanswered, err := s.execute(first, requests)
	if scheduled {
		s.ahead = !s.timer.Stop()
	}
	s.lost += count(unanswered, request.quietWrite)
	s.listener.counters.Requests.Add(uint64(max(0, len(requests)-len(unanswered))))
	s.queue.finish(n)
	s.out.flush()
	s.endMutedOutput(next)
	s.in.stateful.Store(s.login != nil || s.out.muted || !s.refusals.Empty())
	if s.stalled {
		s.stalled = false
		s.queue.setUnordered(false)
	}
	return next, err
}

func (s *session) blocked(b *batch) bool {
	left, _ := s.listener.order.blocker(&b.place)
	return left != nil
}

// startReadAhead does so at once, or else reports that it has set the timer.
func (s *session) startReadAhead(last *batch) (scheduled bool) {
	switch {
	// Before another client can overtake a write, the order must know whether its client has left or has sent more.
	case last.endsQuietly() || !last.place.written.empty():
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
		if b.next == endOfInput && awaitsReply && s.in.waited && s.queue.length() > 0 {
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

// stall is called when the session waits for a slow client. It gives up whatever other clients may wait for.
func (s *session) stall() {
	s.stalled = true
	s.queue.setUnordered(true)
	if u := s.exchanging; u != nil {
		u.target.pool(u.dialect).uncount(u)
	}
}

// discardQueue stops the goroutine that reads ahead, and drops its batches.
func (s *session) discardQueue() {
	close(s.in.closing)
	if s.ahead {
		s.in.interrupt()
	}
	for s.ahead {
		b := s.queue.front()[0]
		s.lost += count(b.requests, request.quietWrite)
		s.ahead = !b.endsReadAhead
		s.queue.finish(1)
	}
}

// linger closes the sending side, and discards what the client still sends.
func (s *session) linger() {
	netconn.CloseWrite(s.conn)
	s.conn.SetReadDeadline(time.Now().Add(lingerTime))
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
