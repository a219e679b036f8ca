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

// publishState records the state for "stats conns". blocked is false if the session can go on.
func (s *Session) publishState(blocked bool) {
	state := connIdle
	switch {
	case !blocked:
		state = connExecuting
	case len(s.out) > s.taken && !s.Stuck():
		state = connWriting
	case s.following() != nil:
		state = connWatching
	case len(s.out) > s.taken || s.waiting || s.asking || s.starved || s.transfer != nil:
		state = connWaiting
	case s.Begun():
		state = connReading
	}
	if c := s.client; c != nil && c.state.Load() != state { // a store is a memory barrier
		c.state.Store(state)
	}
}

// connsPerStep is how many connections are listed before other clients have their turn.
const connsPerStep = 10

// listConns lists the listeners, and then the connections. One that is open throughout appears
// exactly once.
func (s *Session) listConns() listFunc {
	for _, l := range s.env.listeners() {
		prefix := strconv.FormatUint(l.id, 10) + ":"
		s.stat(prefix+"addr", escapeIfUnsafe(address(l.addr)))
		s.stat(prefix+"state", "conn_listening")
	}
	place := 0
	return func() bool {
		var found [connsPerStep]*client
		n, next := s.env.someConns(place, found[:])
		now := s.env.now()
		for _, c := range found[:n] {
			prefix, state := strconv.FormatUint(c.id, 10)+":", c.state.Load()
			if c == s.client {
				state = connExecuting
			}
			s.stat(prefix+"addr", escapeIfUnsafe(c.remote))
			s.stat(prefix+"listen_addr", c.local.Value())
			s.stat(prefix+"state", connStates[state])
			s.stat(prefix+"secs_since_last_cmd", (now-c.lastRequest.Load())/1000)
			if user := c.userName(); user != "" {
				s.stat(prefix+"user", escape(user))
			}
		}
		if place = next; next == 0 {
			s.putEnd()
		}
		return next == 0
	}
}
