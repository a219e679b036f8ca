package server

import "strconv"

// The states of a connection between its turns.
const (
	connIdle uint32 = iota
	connReading
	connWriting
	connWaiting
	connWatching
	connExecuting
)

// connStates are memcached's closest names for them.
var connStates = [...]string{"conn_waiting", "conn_nread", "conn_mwrite", "conn_io_queue", "conn_watch", "conn_parse_cmd"}

// publishState records the state for "stats conns". idle is false if the session can go on.
func (s *Session) publishState(idle bool) {
	c := s.client
	if c == nil {
		return
	}
	state := connIdle
	switch {
	case !idle:
		state = connExecuting
	case s.out.unsent() > 0 && !s.Stuck():
		state = connWriting
	case c.watching.Load():
		state = connWatching
	case s.out.unsent() > 0, s.blocked != notBlocked && s.blocked != forInput:
		state = connWaiting
	case s.Begun():
		state = connReading
	}
	if c.state.Load() != state { // a store is a memory barrier
		c.state.Store(state)
	}
}

// listenerConns puts the listeners, with which "stats conns" begins.
func (e *env) listenerConns(w rows) {
	for _, l := range e.listeners() {
		prefix := strconv.FormatUint(l.id, 10) + ":"
		w.stat(prefix+"addr", escapeIfUnsafe(address(l.addr)))
		w.stat(prefix+"state", "conn_listening")
	}
}

// connsPerStep is how many connections are listed before other clients have their turn.
const connsPerStep = 10

// A connList lists the connections. One that is open throughout appears exactly once.
type connList struct {
	basicActivity
	place int // in the roster
}

func (l *connList) step(s *Session) {
	var found [connsPerStep]*client
	n, next := s.env.someConns(l.place, found[:])
	w, now := s.rows(), s.env.now()
	for _, c := range found[:n] {
		prefix, state := strconv.FormatUint(c.id, 10)+":", c.state.Load()
		if c == s.client {
			state = connExecuting
		}
		w.stat(prefix+"addr", escapeIfUnsafe(c.remote))
		w.stat(prefix+"listen_addr", c.local.Value())
		w.stat(prefix+"state", connStates[state])
		w.stat(prefix+"secs_since_last_cmd", (now-c.lastRequest.Load())/1000)
		if user := c.userName(); user != "" {
			w.stat(prefix+"user", escape(user))
		}
	}
	l.place = next
	if next == 0 {
		s.endListing()
	}
}
