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
	dialect wire.Dialect
	env     *env
	ticket  *Ticket
	wake    func()

	parser wire.Parser
	req    wire.Request
	op     store.Request
	res    store.Result
	number [20]byte // the digits of a counter

	in       []byte // [begin:] is input that is not consumed
	begin    int
	inFull   bool // the last input filled the buffer: a larger one would do better
	eof      bool
	waiting  bool // the request in op waits for the ticket
	held     bool // op waits for room in out
	ending   bool // no further request is executed
	served   uint64
	efforts  int       // that it may still make in this turn
	instant  int64     // see now; 0 until it is asked for
	transfer *Transfer // a snapshot or a watch that the client has asked for, or nil
	tx       *transaction
	rejected *rejection // or nil
	long     *longGet   // or nil
	repeat   bool       // the request that was just parsed is postponed, and will be parsed again
	owing    bool       // the message in op waits for room in out
	list     listing    // the reply under way, or nil
	asking   bool       // list waits for the answer to a query
	listed   int64      // bytes that list holds in the budget

	out      []byte // [taken:] is output that is not sent
	taken    int
	stream   stream
	flushing bool   // nothing is executed until all output is sent
	base     uint64 // how many bytes were ever sent before out[0]
	free     uint64 // output up to here may be sent; counted as base is
	marks    []mark
	newest   uint64 // the largest position that any reply so far looked at
	stable   uint64 // what the log had reached when last asked

	unanswered bool // a request was executed after the last reply, as with noreply
	modern     bool // the client has sent a request for which isModern holds
	laterKey   bool // op is not the first key of its get

	upcoming   *keyBatch // allocated for the first pipeline or multi-get
	prefetched int       // keys that are still to be executed or queued

	account
	routing
	meter meter

	lastRequest *atomic.Int64 // Unix ms; the driver's, since statistics read it
	login       *login        // the driver's too; set if the server has users
	client      *client       // the driver's too; nil without a driver
}

// newSession returns a session that calls wake, from any goroutine, when a wait
// has ended.
func newSession(d wire.Dialect, e *env, wake func()) *Session {
	s := &Session{dialect: d, env: e, wake: wake, ticket: NewTicket(wake), lastRequest: new(atomic.Int64)}
	s.parser = wire.Parser{Dialect: d, MaxItemSize: e.MaxItemSize, LongGets: true}
	s.meter = e.stats.newMeter()
	s.res.Room, s.res.Stream = s.room, s.mayStream
	return s
}

// Close gives back what the session holds. Its driver calls it last.
func (s *Session) Close() {
	s.discardResult()
	if s.hashing() {
		s.login.attempt.Cancel()
	}
	if s.transfer != nil {
		s.endTransfer()
	}
	if s.tx != nil {
		s.endTransaction()
	}
	if s.long != nil {
		s.failLongGet("")
	}
	s.endList()
	s.endStream()
	s.endWindow()
	s.env.Buffers.giveBack(s.in)
	s.env.Buffers.giveBack(s.out)
	s.in, s.out = nil, nil
	s.dropClaim()
}

// Begun reports whether a request has begun to arrive and is not complete. A large
// transaction is taken for one.
func (s *Session) Begun() bool {
	return len(s.in) > s.begin || s.parser.Swallowing() || s.long != nil || s.tx.large()
}

// Served returns how many requests have begun to be executed or were answered, but for those
// that a large transaction goes on with.
func (s *Session) Served() uint64 { return s.served }

// Waiting reports whether a request waits for a condition.
func (s *Session) Waiting() bool {
	return (s.waiting || s.asking) && !s.ticket.Done() || s.transfer != nil && !s.transferReady() || s.starved && !s.claim.Granted() ||
		s.hashing()
}

// pointed reports whether the request under way still points into the buffers, which then
// have to stay as they are.
func (s *Session) pointed() bool { return s.waiting && !s.apart() || s.held || s.owing }

// apart reports whether op, which waits, keeps no buffer: see planCoordination.
func (s *Session) apart() bool { return s.op.Lock != nil && s.op.Lock.Wait > 0 }

// Stuck reports whether there is output and none of it may be sent yet.
func (s *Session) Stuck() bool { return len(s.out) > s.taken && s.sendable() == 0 }

// EOF notes that the client sends no more. All that it sent is answered.
func (s *Session) EOF() {
	s.eof = true
	s.GiveUp()
}

// GiveUp ends the wait for a lock or a message, if there is one, before its time.
func (s *Session) GiveUp() {
	if s.waiting {
		s.env.Backend.Abandon(s.ticket)
	}
}

// discardResult is GiveUp for a session that ends without the result.
func (s *Session) discardResult() {
	s.stopDeletion()
	if s.GiveUp(); s.waiting {
		s.ticket.Discard()
	}
}

// Ended reports whether EOF was called.
func (s *Session) Ended() bool { return s.eof }

// Step executes what can be executed and says what the session needs next.
func (s *Session) Step() Want {
	if s.env.aborted.Load() && (!s.ending || len(s.marks) > 0) {
		s.abort()
	}
	if s.env.router != nil {
		s.attach()
	}
	s.followGrant()
	s.settle()
	if len(s.in)-s.begin > s.meter.unread {
		s.meter.noteArrival()
	}
	s.followDetail()
	defer s.endStep()
	s.efforts, s.instant, s.prefetched = effortsPerTurn, 0, 0
	leaving := s.leaving()
	for !s.ending {
		switch {
		case leaving && s.leave():
			continue
		case s.mustFlush():
			return WantFlush
		case s.efforts <= 0 && s.more():
			s.env.stats.yields.Add(1)
			return WantTurn
		case (s.waiting || s.asking || s.starved || s.transfer != nil || s.repeat) && s.Waiting(): // mostly without a call
			return WantInput
		case !s.roomForReply(): // who goes on may have given back what there was
			return WantFlush
		case s.starved:
			s.collectGrant()
			continue
		case s.waiting:
			s.collect()
			continue
		case s.held:
			if s.execute(); s.held && !s.starved {
				return WantFlush
			}
			continue
		case s.transfer != nil:
			s.transferSome()
			s.efforts--
			continue
		case s.list != nil:
			s.stepList()
			continue
		case s.owing:
			s.replyMessage()
			continue
		case s.long != nil:
			if !s.stepLongGet() {
				return WantInput
			}
			continue
		}
		n, ok := s.parser.Next(s.in[s.begin:], &s.req)
		s.begin += n
		switch {
		case ok:
			if !s.tx.large() && !s.repeat {
				s.served++
			}
			if s.repeat = false; s.req.Op == wire.Error && s.deferRejection() {
				continue
			}
			if s.handle(s.in[s.begin-n : s.begin]); s.repeat {
				s.begin -= n
			}
		case s.rejected != nil && (!s.parser.Swallowing() || n == 0 && s.eof):
			s.answerRejection(s.rejected)
		case s.parser.AtLongGet():
			s.beginLongGet()
		case n == 0 && s.eof:
			s.ending = true
		case n == 0 && s.anonymous() && len(s.in)-s.begin >= maxLoginInput:
			s.refuseLongRequest()
		case n == 0 && len(s.in)-s.begin == max(cap(s.in), smallBuffer):
			s.growInput()
		case n == 0:
			return WantInput
		}
	}
	s.settle()
	if len(s.out) > s.taken {
		return WantFlush
	}
	return WantClose
}

func (s *Session) endStep() {
	if s.meter.unread = len(s.in) - s.begin; s.meter.busy() {
		s.measure()
	}
	if s.ending && s.client != nil {
		s.client.ended.Store(true)
	}
	s.tx.unlearn() // the input may move now
	s.env.Buffers.refund(s.credit)
	if s.credit = 0; s.env.router != nil {
		s.detach()
	}
}

// mustFlush reports whether output has to be sent before anything more is executed.
func (s *Session) mustFlush() bool { return s.flushing || len(s.out)-s.taken >= highWater }

// more reports whether there is something to come back for: otherwise the replies can go out.
func (s *Session) more() bool { return len(s.in) > s.begin || s.inProgress() }

// inProgress reports whether a request has begun to execute and is not fully answered.
func (s *Session) inProgress() bool {
	return s.pointed() || s.transfer != nil || s.list != nil || s.long != nil || s.executedAhead()
}

// now is the time of this turn, in Unix ms. One look at the clock does for all its requests: they
// had arrived before, and are answered afterwards.
func (s *Session) now() int64 {
	if s.instant == 0 {
		if s.direct {
			s.instant = s.term.Engine.Now()
		} else {
			s.instant = s.env.now()
		}
		s.lastRequest.Store(s.instant)
	}
	return s.instant
}

// abort ends the session although it may have replies that wait for the log,
// which has failed: nobody knows whether what they say is true.
func (s *Session) abort() {
	if f := s.following(); f != nil && f.open {
		s.stopWatch(f, stopUnavailable)
	}
	s.stable = s.db().Stable()
	unknown := s.Waiting() || s.following() != nil || s.newest > s.stable || s.executedAhead() || s.waiting && s.env.router != nil
	answering := s.waiting || s.inProgress()
	s.settle()
	s.discardResult()
	if s.transfer != nil {
		s.endTransfer()
	}
	if !s.streamReady() && !s.waiting {
		s.endStream()
	}
	s.endWindow()
	s.dropClaim()
	kept := max(s.taken, int(s.free-s.base))
	discarded := s.out[kept:]
	s.out = s.out[:kept]
	s.marks, s.waiting, s.asking, s.held, s.ending = nil, false, false, false, true
	if unknown {
		s.outcomeUnknown(discarded, answering)
	}
	s.free = s.base + uint64(len(s.out))
}
