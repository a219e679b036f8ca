package route

import (
	"cmp"
	"context"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"weensydb/internal/backend"
	"weensydb/internal/base/chans"
	"weensydb/internal/base/sys/netconn"
)

// A leadership is the time for which a node leads in one term of Raft. It has several services if a
// transfer fails.
type leadership struct {
	term    uint64
	stable  func() uint64 // of the log, which goes on in later terms
	final   atomic.Uint64 // the last completed round, once it is deposed
	deposed context.Context
	depose  context.CancelFunc

	commit    uint64        // of this node when it was deposed
	firstLost func() uint64 // see backend.Term
}

// completed implements backend.Term.Completed.
func (l *leadership) completed() uint64 {
	stable := l.stable() // first, so that final is set if this is a later term's
	if final := l.final.Load(); final != 0 {
		return final
	}
	return stable
}

// A service is a Leader with its goroutine, and the Term of the node's own clients.
type service struct {
	*Leader
	*leadership
	term   *backend.Term
	shard  Shard
	users  *backend.Callers // the goroutines of channels, while they use the engine
	wakeup chan struct{}    // holds one token
	closed chan struct{}
}

// Lead begins to serve this node's clients and the other nodes from an engine that has been started.
// shard may be nil. The calls of Lead, Resign and Abort do not overlap.
func (r *Router) Lead(term uint64, engine backend.Backend, reader backend.Reader, shard Shard) {
	s := &service{shard: shard, wakeup: make(chan struct{}, 1), closed: make(chan struct{}), users: backend.NewCallers(nil)}
	if old := r.service.Load(); old != nil && old.leadership.term == term {
		s.leadership = old.leadership
	} else {
		s.leadership = &leadership{term: term, stable: engine.Stable}
		s.deposed, s.depose = context.WithCancel(context.Background())
		s.firstLost = sync.OnceValue(func() uint64 { return r.findFirstLost(s.leadership) })
	}
	s.term = &backend.Term{Router: cmp.Or[backend.Router](r.config.Gateway, r), Callers: backend.NewCallers(s.deposed.Done()), Engine: engine, Reader: reader, Completed: s.completed}
	var executor Engine = engine
	if shard != nil {
		executor = shardEngine{engine, shard}
	}
	s.Leader = NewLeader(LeaderConfig{
		Engine: executor, Reader: reader, Completed: s.completed, Force: r.config.Force, NextID: func() ID { return ID{term, r.channels.Add(1)} },
		Now: r.elapsed, Wake: func() { chans.Signal(s.wakeup) }, Limit: r.config.Limit, Budget: r.config.Budget, Commit: r.config.Commit,
		Indexed: r.config.Indexed,
	})
	s.term.LastPosition, s.term.FirstLost = r.config.LastPosition, s.firstLost
	go s.run(r.config.Timeout / 10)
	r.announcing.Lock()
	s.Announce(r.catalog)
	r.service.Store(s)
	r.announcing.Unlock()
	r.term.Store(s.term)
	r.mu.Lock()
	defer r.mu.Unlock()
	r.announceLocked()
}

func (s *service) run(interval time.Duration) {
	defer close(s.closed)
	ticker := time.NewTicker(interval)
	defer ticker.Stop()
	for !s.Advance() {
		select {
		case <-s.wakeup:
		case <-ticker.C:
			s.Tick()
		}
	}
}

// Resign stops admitting requests, and returns when those of other nodes are answered, or after Depose.
// Nothing uses the engine then.
func (r *Router) Resign() {
	s := r.service.Load()
	if s == nil {
		return
	}
	r.term.Store(nil)
	s.term.Stop()
	s.Leader.Resign()
	<-s.closed
	s.users.Stop()
	s.users.Wait()
	s.term.Wait()
	s.Advance() // it cancels the waits that began last
}

// Depose reports that no round will complete any more. It does not block.
func (r *Router) Depose() {
	if s := r.service.Load(); s != nil {
		if s.final.CompareAndSwap(0, s.stable()) {
			s.commit = r.config.Commit()
		}
		s.depose()
		r.term.CompareAndSwap(s.term, nil)
		s.term.Stop()
		s.Close()
	}
}

// findFirstLost reads the committed log up to the first round of a later term, which issues that position again.
func (r *Router) findFirstLost(l *leadership) uint64 {
	next := l.commit + 1
	for giveUp := r.elapsed() + r.sender.longestWait(); r.life.Err() == nil && r.elapsed() < giveUp; {
		for _, e := range r.config.Entries(next) {
			switch {
			case e.Index != next: // a snapshot has replaced entries
				return 0
			case e.Term > l.term && e.First != 0:
				return e.First
			}
			next++
		}
		time.Sleep(retryPause)
	}
	return 0
}

// Notes is Leader.Notes for the node's latest Leader.
func (r *Router) Notes(entry []byte, round uint64, room int) []byte {
	if s := r.service.Load(); s != nil {
		return s.Notes(entry, round, room)
	}
	return entry
}

const (
	// openTimeout limits the wait for a Hello.
	openTimeout = 3 * time.Second

	// acceptWait is how long a node that does not lead yet keeps a Hello.
	acceptWait = 250 * time.Millisecond
)

// Accept takes over a connection from another node's Dial.
func (r *Router) Accept(conn net.Conn) {
	if !r.spawn(func() { r.accept(conn, r.config.Timeout, false) }) {
		netconn.Raw(conn).Close()
	}
}

func (r *Router) accept(conn net.Conn, lease time.Duration, foreign bool) {
	hangUp := func() { netconn.Raw(conn).Close() }
	defer hangUp()
	l := newLink(conn)
	conn.SetDeadline(time.Now().Add(openTimeout))
	stop := context.AfterFunc(r.life, hangUp)
	_, message, _ := l.readFrame()
	k, _, c := parseMessage(message)
	hello := Hello{Foreign: foreign}
	if hello.code(&c); !stop() || k != helloKind || c.Bad {
		return
	}
	if refusal := r.check(hello); refusal != "" {
		conn.Write(appendFrame(nil, wholeFrame, (&Welcome{Refusal: refusal}).message(), nil))
		return
	}
	wait := acceptWait
	if foreign {
		wait = foreignWait
	}
	s := r.awaitService(wait)
	if conn.SetDeadline(time.Time{}); s == nil {
		return
	}
	ch := s.Open(l, hello, lease)
	if ch == nil {
		return
	}
	defer ch.End()
	calls := newCallServer(r, s, ch)
	defer calls.end()
	r.warn(l.serve(r.maxMessage(), func(message []byte) {
		if message != nil && s.users.Enter() {
			defer s.users.Leave()
			if number, call := ch.Receive(message); call != nil {
				calls.serve(number, call)
			}
		}
	}))
}

// check returns why the clients of another node must not be served, or "". That node applies the
// users and the client CA, so one without them would let anyone in.
func (r *Router) check(h Hello) string {
	switch {
	case r.config.Users && !h.Users:
		return "the leader has users, and this node has no --auth-file"
	case r.config.ClientCA && !h.ClientCA:
		return "the leader requires client certificates, and this node has no --tls-client-ca"
	}
	return ""
}

// awaitService returns the service of this node, if it has one within wait.
func (r *Router) awaitService(wait time.Duration) *service {
	for timeout := time.After(wait); r.life.Err() == nil; {
		_, current := r.watchTarget()
		if r.Term() != nil {
			return r.service.Load()
		}
		select {
		case <-current.Done():
		case <-timeout:
			return nil
		}
	}
	return nil
}
