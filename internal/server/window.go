package server

import (
	"sync"

	"weensydb/internal/backend"
	"weensydb/internal/storage/store"
	"weensydb/internal/wire"
)

// A window is a batch of a session's requests that travels to the leader in one message. Only the
// first has been parsed by the session. The others stay in its input, and each takes its result from
// the window when the session reaches it.
type window struct {
	backend.Window

	keys      []string // that it writes
	awaited   bool     // one of those writes has a reply
	following int      // bytes of input that it covers after its first request
	open      bool     // only the end of the input has ended it, so the next window can be chained to it
}

const (
	// windowBytes is the size of the requests at which a window ends.
	windowBytes = 256 << 10

	// A window with several requests may return so many bytes for each, up to maxAllowance.
	keyAllowance = 4 << 10
	maxAllowance = 1 << 20
)

// windows are empty.
var windows = sync.Pool{New: func() any { return new(window) }}

// windowed reports whether requests of a kind can share a window.
func windowed(op wire.Op) bool {
	o := &backend.Operations[op]
	return o.InTx && o.Store.OnOneItem() && o.Store != store.Peek
}

// newWindow returns a window that has the op of a session or a scout.
func newWindow(s *Session) *window {
	w := windows.Get().(*window)
	w.Patient = true
	w.Brief = true
	w.add(s)
	return w
}

func (w *window) recycle() {
	w.Reset()
	clear(w.keys)
	*w = window{Window: w.Window, keys: w.keys[:0]}
	windows.Put(w)
}

// add appends the op of a session or a scout.
func (w *window) add(from *Session) {
	w.Add(&from.op)
	if isMeta(from.req.Op) {
		w.Brief = false
	}
	if backend.Writes(&from.op) {
		w.keys = backend.AppendKeys(w.keys, &from.op)
		w.awaited = w.awaited || !from.quiet()
		if !w.awaited {
			w.Quiet = len(w.Requests.Data)
		}
	}
}

// scouts are sessions that only parse and plan, ahead of another.
var scouts = sync.Pool{New: func() any { return new(Session) }}

// addFollowing adds the requests that the session is certain to execute after op. It reports whether
// only the end of the input has stopped it.
func (w *window) addFollowing(s *Session) (mayGrow bool) {
	if len(s.req.Keys) == 0 && s.in.size() == 0 {
		return true
	}
	scout := newScout(s)
	defer recycleScout(scout)
	rest := s.in.rest()
	if s.journey().Place != nil {
		rest = rest[:s.entry.covered]
	}
	return w.addScouted(s, scout, rest)
}

// newScout returns a scout that is at the session's op.
func newScout(s *Session) *Session {
	scout := scouts.Get().(*Session)
	scout.env, scout.login = s.env, s.login
	scout.idle.dialect, scout.parser = s.idle.dialect, s.parser
	scout.req, scout.op = s.req, s.op
	return scout
}

func recycleScout(scout *Session) {
	scout.env, scout.login = nil, nil
	scout.parser = wire.Parser{}
	scout.req = wire.Request{}
	scout.op = store.Request{}
	scouts.Put(scout)
}

// addScouted is addFollowing with a scout that is at the first op of w. rest is the input after that request.
func (w *window) addScouted(s, scout *Session, rest []byte) (mayGrow bool) {
	for w.Count < backend.MaxWindow && len(w.Requests.Data) < windowBytes {
		if len(scout.req.Keys) > 0 {
			sameRequest := scout.advanceKey()
			if sameRequest && s.rules.Check(&scout.op) != nil {
				return false
			} else if sameRequest {
				w.add(scout)
				continue
			}
		}
		inputIsOfActivity := s.activity != nil
		if inputIsOfActivity {
			return false
		}
		n, ok := scout.parser.Next(rest, &scout.req)
		if !ok {
			return true
		}
		rest, scout.idle.dialect = rest[n:], scout.parser.Dialect
		planned := planScouted(s, scout)
		if !planned {
			return false
		}
		w.add(scout)
		w.following += n
	}
	return false
}

// planScouted plans the request that a scout has parsed, and reports whether it can be sent ahead of the session.
func planScouted(s, scout *Session) bool {
	if !windowed(scout.req.Op) || !scout.permitted() {
		return false
	}
	scout.plan(backend.Origin)
	if (s.routing.abandoned(s) || s.leaving()) && !quietWrite(scout) {
		return false
	}
	return s.rules.Check(&scout.op) == nil && !s.routing.awaitsRound(s, &scout.op)
}

// send passes w to the Router, which completes the session's ticket. The results may fill the spare
// room of the output, and more if the budget has it.
func (w *window) send(s *Session) {
	a := &s.account
	if w.Count > 1 {
		a.acquireOptional(heldResults, int64(min((w.Count-1)*keyAllowance, maxAllowance)))
	}
	w.Allowance = s.out.spare() + int(a.held[heldResults])
	copied := int64(len(w.Requests.Data) - smallBuffer) // This is at most as much as the input buffer.
	a.set(heldRequests, max(copied, a.held[heldRequests]))
	w.Deadline = s.idle.deadline()
	s.env.router.Send(&w.Window, s.ticket)
}

// usedUp reports whether there is a window, and it has no further result.
func (w *window) usedUp() bool { return w != nil && w.Left() == 0 }

// takeResult moves the next result to the session's res, and reports false if op was not executed.
func (w *window) takeResult(s *Session) (executed bool) {
	w.Next(&s.op, &s.res)
	if backend.Again(s.res.Status) {
		return false
	}
	s.out.forceRoom(valueRoom + len(s.res.Value) + valueRoom)
	return true
}

// dropRestOfGet skips the results for the other keys of a get that has failed. w may be nil.
func (w *window) dropRestOfGet(s *Session) {
	for w != nil && w.Left() > 0 {
		sameRequest := s.advanceKey()
		if !sameRequest {
			return
		}
		w.Next(&s.op, &s.res)
		w.Skipped = false
		s.ticket.Need = 0
	}
}
