package server

import (
	"crypto/sha256"
	"fmt"
	"strconv"
	"sync"
	"unsafe"

	"weensydb/internal/backend"
	"weensydb/internal/storage/lock"
	"weensydb/internal/storage/store"
	"weensydb/internal/wire"
)

// A batch is a transaction in the words of the Table, from commit to its reply.
type batch struct {
	store.Transaction
	commands []int  // of each request: which one it belongs to, counted from 1
	keys     []byte // that came as base64
}

var batches = sync.Pool{New: func() any { return new(batch) }}

// requestCost is what a request of a batch takes in memory, in bytes.
const requestCost = int(unsafe.Sizeof(store.Request{}) + unsafe.Sizeof(store.Outcome{}) + unsafe.Sizeof(int(0)))

// commit executes the transaction, or tries it again. It leaves the session blocked or op pending if
// there is no reply yet.
func (tx *transaction) commit(s *Session) {
	if tx.batch == nil {
		tx.batch = tx.newBatch(s)
	}
	hasMemory := tx.batch != nil
	if hasMemory {
		hasMemory = s.require(tx.repliesRoom())
	}
	if !hasMemory {
		s.res.Status, s.res.Position = store.NoRoom, 0
		tx.reply(s)
		return
	}
	if s.op.Tx != &tx.batch.Transaction {
		s.op = store.Request{Op: store.Transact, Tx: &tx.batch.Transaction}
		if tx.stamp.Session != 0 {
			s.env.applyStamp(&s.op, tx.stamp, s.login)
		}
	}
	s.submit()
	if s.blocked == notBlocked {
		tx.reply(s)
	}
}

// newBatch translates what was queued. It returns nil if there is no memory.
func (tx *transaction) newBatch(s *Session) *batch {
	cost := int64(max(0, tx.requests*requestCost-smallBuffer))
	acquired := s.account.acquire(heldBatch, cost)
	if !acquired {
		return nil
	}
	b := batches.Get().(*batch)
	delay, unlimited := int64(0), false
	tx.eachQueued(s, func(command int) bool {
		switch s.req.Op {
		case wire.After:
			delay = s.req.Exptime
			return true
		case wire.NoLimit:
			unlimited = true
			return true
		case wire.Send:
			s.op = backend.Send(string(s.req.Key), s.req.Value, delay)
			s.op.Uncounted, delay = unlimited, 0
		default:
			s.plan(s.routing.origin(s.env, s.now()))
		}
		for more := true; more; more = s.req.NextKey() {
			s.op.Key = s.req.Key
			if s.req.Meta.Base64 {
				at := len(b.keys)
				b.keys = append(b.keys, s.op.Key...)
				s.op.Key = b.keys[at:len(b.keys):len(b.keys)]
			}
			b.Requests = append(b.Requests, s.op)
			b.commands = append(b.commands, command)
		}
		return true
	})
	b.Name = tx.name
	if b.Name != "" {
		b.Owner = backend.OwnerOf(s.user())
	}
	if tx.id != "" {
		b.Receipt = tx.receipt(s)
	}
	b.Outcomes = append(b.Outcomes, make([]store.Outcome, len(b.Requests))...)
	return b
}

// receipt identifies the queued commands by their bytes, in which TTLs are still relative.
func (tx *transaction) receipt(s *Session) *store.Receipt {
	digest := sha256.New()
	fmt.Fprintf(digest, "%d", tx.dialects)
	digest.Write(tx.queue)
	if !s.env.users {
		return backend.NewReceipt(nil, nil, tx.id, digest.Sum(nil))
	}
	return backend.NewReceipt(s.login.user.Load(), s.login.grant, tx.id, digest.Sum(nil))
}

// eachQueued makes s.req each queued request in turn, and s.idle.dialect the one in which it
// was sent, until f returns false.
func (tx *transaction) eachQueued(s *Session, f func(command int) bool) {
	defer func() { s.idle.dialect = s.parser.Dialect }()
	if r := tx.recall; r != nil {
		for i := range r.n {
			s.req, s.idle.dialect = r.requests[i], tx.dialects[i]
			if !f(i + 1) {
				return
			}
		}
		return
	}
	p := wire.Parser{MaxItemSize: int(s.env.MaxItemSize)}
	in := tx.queue
	for i, d := range tx.dialects {
		s.idle.dialect, p.Dialect = d, d
		n, _ := p.Next(in, &s.req)
		in = in[n:]
		if !f(i + 1) {
			return
		}
	}
}

func (b *batch) free() {
	clear(b.Requests)
	clear(b.Outcomes)
	b.Transaction = store.Transaction{Requests: b.Requests[:0], Outcomes: b.Outcomes[:0]}
	b.commands, b.keys = b.commands[:0], b.keys[:0]
	batches.Put(b)
}

// repliesRoom is enough for all replies without their values.
func (tx *transaction) repliesRoom() int { return tx.requests*valueRoom + replyRoom }

// roomForValues makes room for the values of all replies, n bytes, behind that for their
// words: while replies are put together, none reaches a value that is not used yet.
func (tx *transaction) roomForValues(s *Session, n int) []byte {
	if !s.require(tx.repliesRoom() + n) {
		return nil
	}
	at := len(s.out.buf) + tx.repliesRoom()
	return s.out.buf[at : at : at+n]
}

// reply answers a transaction that was executed, or could not be. If there was no room for its
// replies, it is postponed if possible.
func (tx *transaction) reply(s *Session) {
	status, out := s.res.Status, &s.out
	s.idle.newest = max(s.idle.newest, s.res.Position) // for whatever marks a part of the replies
	if status == store.NoRoom {
		s.pending = s.postpone()
	}
	switch {
	case s.pending:
		return
	case tx.batch == nil:
		out.buf = appendAborted(out.buf, 1)
		s.line(s.entry.undecided(wire.ErrNoMemory))
	case status == backend.NoLeader, status == backend.Unsettled:
		s.fail()
	case status != store.OK:
		tx.replyAborted(s, status)
	default:
		tx.replyCommitted(s)
	}
	if s.unconfirmed() { // the unsent replies since begin wait too, so that one write does for all
		out.free = min(out.free, max(tx.began, out.base+uint64(out.taken)))
	}
	s.mark(s.res.Position)
	s.endTransaction()
}

// replyCommitted puts the replies of all commands together.
func (tx *transaction) replyCommitted(s *Session) {
	b, i := tx.batch, 0
	if b.Repeated {
		s.out.buf = wire.AppendID(s.out.buf, "PREPARED", b.Number)
		return
	}
	tx.eachQueued(s, func(int) bool {
		if modifiesSends(s.req.Op) {
			s.line(backend.Operations[s.req.Op].Reply)
			return true
		}
		for more := true; more; more = s.nextKey() {
			s.op, s.res.Outcome = b.Requests[i], b.Outcomes[i]
			if s.op.Lock != nil {
				s.op.Lock.Answer.Status, s.op.Lock.Answer.Number = lock.OK, 0
			}
			if s.req.Op == wire.Send && len(s.req.Arg) > 0 {
				s.op.Lock.Answer.Number = b.MessageNumber(i)
			}
			s.meter.observeKey(s)
			s.encode()
			i++
		}
		return true
	})
	done := "COMMITTED"
	if b.Name != "" {
		done = "PREPARED"
	}
	s.out.buf = wire.AppendID(s.out.buf, done, b.Number)
}

// replyAborted names the command that failed, with the reply that it would have given.
func (tx *transaction) replyAborted(s *Session, status store.Status) {
	b := tx.batch
	noCommandAtFault := status == store.NoLog || status == store.NameUsed || status == store.TooMany
	if b.Name != "" && noCommandAtFault {
		s.fail()
		return
	}
	request, failed := max(b.Failed, 1)-1, 1
	if request < len(b.commands) { // one without commands needs room too, if it is to be prepared
		failed = b.commands[request]
	}
	s.out.buf = appendAborted(s.out.buf, failed)
	step := backend.Step(&s.op)
	hasOwnReply := status != store.NoMemory && s.status().Stage == backend.Executed && !step.Op.Properties().ReadOnly
	if !hasOwnReply || request >= len(b.Requests) { // A client may have used its stamp for another request.
		s.op = *step
		s.fail()
		return
	}
	tx.eachQueued(s, func(command int) bool {
		if command == failed {
			s.op, s.res.Outcome = b.Requests[request], store.Outcome{Status: status}
			s.encode()
		}
		return command < failed
	})
}

// appendAborted begins the line that says that nothing has happened.
func appendAborted(to []byte, command int) []byte {
	to = append(to, "ABORTED "...)
	to = strconv.AppendInt(to, int64(command), 10)
	return append(to, ' ')
}
