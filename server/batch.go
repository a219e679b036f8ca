package server

import (
	"crypto/sha256"
	"fmt"
	"strconv"
	"sync"
	"unsafe"

	"weensydb/internal/backend"
	"weensydb/lock"
	"weensydb/store"
	"weensydb/wire"
)

// A batch is a transaction in the words of the Table, from commit to its reply.
type batch struct {
	store.Transaction
	commands []int  // of each request: which one it belongs to, counted from 1
	keys     []byte // that came as base64
	cost     int64  // bytes, in the budget of the buffers
}

var batches = sync.Pool{New: func() any { return new(batch) }}

// requestCost is what a request of a batch takes in memory, in bytes.
const requestCost = int(unsafe.Sizeof(store.Request{}) + unsafe.Sizeof(store.Outcome{}) + unsafe.Sizeof(int(0)))

// commit executes the transaction, or tries it again. It leaves waiting or held set if
// it has to be called again.
func (s *Session) commit() {
	tx := s.tx
	s.held = false
	if tx.batch == nil {
		tx.batch = s.newBatch()
	}
	if tx.batch == nil || !s.require(s.repliesRoom()) {
		s.res.Status, s.res.Position = store.NoRoom, 0
		s.replyTransaction()
		return
	}
	if s.op.Tx != &tx.batch.Transaction {
		s.op = store.Request{Op: store.Transact, Tx: &tx.batch.Transaction}
	}
	if s.submit() {
		s.replyTransaction()
	}
}

// newBatch translates what was queued. It returns nil if there is no memory.
func (s *Session) newBatch() *batch {
	cost := int64(max(0, s.tx.requests*requestCost-smallBuffer))
	if !s.acquire(cost) {
		return nil
	}
	b := batches.Get().(*batch)
	b.cost = cost
	s.eachQueued(func(command int) bool {
		s.plan(s.origin())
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
	if b.Name = s.tx.name; b.Name != "" {
		b.Owner = s.owner()
	}
	if s.tx.id != "" {
		b.Receipt = s.receipt()
	}
	b.Outcomes = append(b.Outcomes, make([]store.Outcome, len(b.Requests))...)
	return b
}

// receipt identifies the queued commands by their bytes, in which TTLs are still relative.
func (s *Session) receipt() *store.Receipt {
	digest := sha256.New()
	fmt.Fprintf(digest, "%d", s.tx.dialects)
	digest.Write(s.tx.queue)
	if !s.env.users {
		return backend.NewReceipt(nil, nil, s.tx.id, digest.Sum(nil))
	}
	return backend.NewReceipt(s.login.user.Load(), s.login.grant, s.tx.id, digest.Sum(nil))
}

// eachQueued makes s.req each queued request in turn, and s.dialect the one in which it
// was sent, until f returns false.
func (s *Session) eachQueued(f func(command int) bool) {
	defer func() { s.dialect = s.parser.Dialect }()
	if r := s.tx.recall; r != nil {
		for i := range r.n {
			if s.req, s.dialect = r.requests[i], s.tx.dialects[i]; !f(i + 1) {
				return
			}
		}
		return
	}
	p := wire.Parser{MaxItemSize: s.env.MaxItemSize}
	in := s.tx.queue
	for i, d := range s.tx.dialects {
		s.dialect, p.Dialect = d, d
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
func (s *Session) repliesRoom() int { return s.tx.requests*valueRoom + replyRoom }

// roomForAll makes room for the values of all replies, n bytes, behind that for their
// words: while replies are put together, none reaches a value that is not used yet.
func (s *Session) roomForAll(n int) []byte {
	if !s.require(s.repliesRoom() + n) {
		return nil
	}
	at := len(s.out) + s.repliesRoom()
	return s.out[at : at : at+n]
}

// replyTransaction answers a transaction that was executed, or could not be. If there
// was no room for its replies, it is postponed if possible.
func (s *Session) replyTransaction() {
	status, b := s.res.Status, s.tx.batch
	s.newest = max(s.newest, s.res.Position) // for whatever marks a part of the replies
	switch {
	case status == store.NoRoom && s.postpone():
		s.held = true
		return
	case b == nil:
		s.aborted(1)
		s.line(wire.ErrNoMemory)
	case status == backend.NoLeader, status == backend.Unsettled:
		s.fail()
	case status != store.OK:
		s.replyAborted(status)
	default:
		s.replyCommitted()
	}
	s.gather()
	s.mark(s.res.Position)
	s.endTransaction()
}

// gather keeps what was said since begin, and is not sent yet, for the reply to commit, if
// that has to wait for the log: one write does for all of it.
func (s *Session) gather() {
	if s.newest > s.stable {
		s.free = min(s.free, max(s.tx.began, s.base+uint64(s.taken)))
	}
}

// replyCommitted puts the replies of all commands together.
func (s *Session) replyCommitted() {
	b, i := s.tx.batch, 0
	if b.Repeated {
		s.out = wire.AppendID(s.out, "PREPARED", b.Number)
		return
	}
	s.eachQueued(func(int) bool {
		for more := true; more; more = s.nextKey() {
			s.op, s.res.Outcome = b.Requests[i], b.Outcomes[i]
			if s.op.Lock != nil {
				s.op.Lock.Answer.Status = lock.OK
			}
			s.observeKey()
			s.encode()
			i++
		}
		return true
	})
	done := "COMMITTED"
	if b.Name != "" {
		done = "PREPARED"
	}
	s.out = wire.AppendID(s.out, done, b.Number)
}

// replyAborted names the command that failed, with the reply that it would have given.
func (s *Session) replyAborted(status store.Status) {
	b := s.tx.batch
	if b.Name != "" && (status == store.NoLog || status == store.NameUsed || status == store.TooMany) { // no command is at fault
		s.fail()
		return
	}
	request, failed := max(b.Failed, 1)-1, 1
	if request < len(b.commands) { // one without commands needs room too, if it is to be prepared
		failed = b.commands[request]
	}
	s.aborted(failed)
	if status == store.NoMemory || s.status().Stage != backend.Executed {
		s.op = *backend.Step(&s.op)
		s.fail()
		return
	}
	s.eachQueued(func(command int) bool {
		if command == failed {
			s.op, s.res.Outcome = b.Requests[request], store.Outcome{Status: status}
			s.encode()
		}
		return command < failed
	})
}

// aborted begins the line that says that nothing has happened.
func (s *Session) aborted(command int) {
	s.out = append(strconv.AppendInt(append(s.out, "ABORTED "...), int64(command), 10), ' ')
}
