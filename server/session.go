package server

import (
	"sync/atomic"

	"weensydb/store"
	"weensydb/wire"
)

const (
	// effortsPerTurn is how many requests of one connection are executed before others have
	// their turn, as memcached's -R. Each key of a get counts, and each pageSize of the values
	// that are read or written. It is enough for most pipelines: what is executed in one turn
	// is in one sync.
	effortsPerTurn = 128
	pageSize       = 4 << 10

	// highWater is how many bytes of replies may wait before no further
	// request is executed.
	highWater = 32 << 10

	// replyRoom is enough for any reply without its value: two keys of the
	// longest kind as base64, an opaque token, and the numbers.
	replyRoom = 1 << 10

	// valueRoom is enough for what comes before a value or after it: a key, an
	// opaque token, and the numbers.
	valueRoom = 512

	// maxInput is how far the input buffer grows to take a pipeline at once.
	// Only a single larger request makes it grow further.
	maxInput = 32 << 10

	// maxPiece is how much a loop reads or writes at a time, in bytes: its others wait
	// meanwhile. A reply that is sent at once gives its buffer to the next one, and the
	// processor's cache has that already.
	maxPiece = 256 << 10
)

// Want is what a session needs in order to go on.
type Want uint8

const (
	WantInput Want = iota // more bytes from the client, or to be woken
	WantFlush             // that what it has to say is taken, or to be woken
	WantTurn              // nothing: it has only let others go first
	WantClose             // the end: all is said
)

// Session is the state of one connection: bytes in, bytes out. It does not know
// what drives it. A driver gives it input (Room, Received, EOF), lets it work
// (Step), takes its output (Output, Sent), and is woken when a reply that had
// to wait may go out or a request that waited can go on. Only one goroutine may
// use a Session at a time; wake is called from any.
//
// The order rules: requests of a session take effect in the order sent and are
// answered in that order. A request that waits for the log lets the next one
// execute; one that waits for a condition does not.
type Session struct {
	env    *env
	ticket *Ticket
	wake   func()

	// What the session does next. Step looks at these in this order, and otherwise parses a request.
	ending   bool     // no further request is executed
	blocked  reason   // what it waits for
	pending  bool     // op has yet to be executed: it is the next key of a get, or was postponed
	activity activity // the request that takes several steps, or nil

	// The current request.
	req      wire.Request
	op       store.Request
	res      store.Result
	number   [20]byte // the digits of a counter
	laterKey bool     // a key of the current get has been answered, and its reply is not complete

	// The current turn, which is one call of Step.
	efforts int   // that it may still make; see effortsPerTurn
	instant int64 // see now; 0 until it is asked for

	dialect wire.Dialect
	parser  wire.Parser
	modern  bool         // the client has sent a request whose operation is Modern
	served  uint64       // see Served
	tx      *transaction // from begin to its end; otherwise nil

	in         input
	out        output
	account    account
	routing    routing
	prefetcher prefetcher
	meter      meter
	departure  departure

	lastRequest *atomic.Int64 // Unix ms; the driver's, since statistics read it
	login       *login        // the driver's too; set if the server has users
	client      *client       // the driver's too; nil without a driver
}

// newSession returns a session that calls wake, from any goroutine, when a wait
// has ended.
func newSession(d wire.Dialect, e *env, wake func()) *Session {
	s := &Session{dialect: d, env: e, wake: wake, ticket: NewTicket(wake), lastRequest: new(atomic.Int64)}
	s.parser = wire.Parser{Dialect: d, MaxItemSize: e.MaxItemSize, LongGets: true}
	s.account.buffers = e.Buffers
	s.out.account = &s.account
	s.meter = e.stats.newMeter()
	s.res.Room, s.res.Stream = s.room, e.Buffers.mayStream
	return s
}

// Close gives back what the session holds. Its driver calls it last.
func (s *Session) Close() {
	s.departure.withdraw(s)
	s.cancelWork()
	if s.tx != nil {
		s.endTransaction()
	}
	s.endStream()
	s.routing.chain.releaseInput(&s.account)
	s.account.giveBack(heldInput, s.in.buf)
	s.account.giveBack(heldOutput, s.out.buf)
	s.in.buf, s.out.buf = nil, nil
	s.account.releaseAll()
}

// cancelWork ends the wait, the activity and the window of a session that will execute nothing more.
// It leaves blocked set to forResult, because the backend may still use op and res.
func (s *Session) cancelWork() {
	s.GiveUp()
	s.ticket.Discard()
	s.login.cancelAttempt()
	s.endActivity()
	s.routing.cancel(s)
	s.account.dropClaim(false)
	s.pending = false
	if s.blocked != forResult {
		s.blocked = notBlocked
	}
}

// Begun reports whether a request has begun to arrive and is not complete. A large
// transaction is taken for one.
func (s *Session) Begun() bool {
	return s.in.size() > 0 || s.parser.Swallowing() || s.blocked == forInput || s.tx.large()
}

// Served returns how many requests have begun to be executed or were answered, but for those
// that a large transaction goes on with.
func (s *Session) Served() uint64 { return s.served }

// Stuck reports whether there is output and none of it may be sent yet.
func (s *Session) Stuck() bool { return s.out.unsent() > 0 && s.out.sendable() == 0 }

// EOF notes that the client sends no more. All that it sent is answered.
func (s *Session) EOF() {
	s.in.eof = true
	s.GiveUp()
}

// Ended reports whether EOF was called.
func (s *Session) Ended() bool { return s.in.eof }

// Step executes what can be executed and says what the session needs next.
func (s *Session) Step() Want {
	s.beginTurn()
	want := s.work()
	s.endTurn()
	return want
}

// beginTurn applies what has happened elsewhere since the last turn.
func (s *Session) beginTurn() {
	if s.env.aborted.Load() {
		s.abort()
	}
	if s.env.router != nil {
		s.routing.enterTerm(s)
	}
	s.followGrant()
	s.settle()
	s.meter.beginTurn(s.in.size())
	s.efforts = effortsPerTurn
	s.instant = 0
	s.prefetcher.left = 0
	if s.blocked == forInput {
		s.blocked = notBlocked
	}
}

// work is the loop of a turn.
func (s *Session) work() Want {
	leaving := s.leaving()
	for !s.ending {
		if leaving {
			s.leave()
		}
		switch {
		case s.ending:
		case s.out.full():
			return WantFlush
		case s.efforts <= 0 && s.more():
			s.env.stats.yields.Add(1)
			return WantTurn
		case s.blocked != notBlocked && !s.canResume():
			return WantInput
		case !s.out.reserveReply():
			return WantFlush
		case s.blocked != notBlocked:
			s.resume()
		case s.pending:
			s.execute()
		case s.activity != nil:
			s.stepActivity()
		default:
			needsInput := s.nextRequest()
			if needsInput {
				return WantInput
			}
		}
	}
	s.settle()
	if s.out.unsent() > 0 {
		return WantFlush
	}
	return WantClose
}

func (s *Session) endTurn() {
	s.meter.unread = s.in.size()
	if s.meter.busy() {
		s.meter.measure(s)
	}
	if s.ending && s.client != nil {
		s.client.ended.Store(true)
	}
	s.tx.unlearn() // the input may move now
	s.account.endTurn()
	if s.env.router != nil {
		s.routing.leaveTerm(s)
	}
}

// more reports whether there is something to come back for: otherwise the replies can go out.
func (s *Session) more() bool { return s.in.size() > 0 || s.inProgress() }

// inProgress reports whether a request has begun to execute and is not fully answered. A wait for a
// lock or a message does not count.
func (s *Session) inProgress() bool {
	if s.usesBuffers() || s.routing.executedAhead() {
		return true
	}
	return s.activity != nil && s.activity.executing()
}

// usesBuffers reports whether op points into the input and output buffers, which must then stay as they are.
func (s *Session) usesBuffers() bool {
	return s.pending || s.blocked == forResult && !s.mayWaitLong()
}

// now is the time of this turn, in Unix ms. One look at the clock does for all its requests: they
// had arrived before, and are answered afterwards.
func (s *Session) now() int64 {
	if s.instant == 0 {
		s.readClock()
	}
	return s.instant
}

// readClock is separate so that now is inlined.
func (s *Session) readClock() {
	if s.routing.direct {
		s.instant = s.routing.term.Engine.Now()
	} else {
		s.instant = s.env.now()
	}
	s.lastRequest.Store(s.instant)
}
