package server

import (
	"cmp"
	"sync"

	"weensydb/internal/backend"
	"weensydb/internal/base/stamp"
	"weensydb/internal/storage/store"
	"weensydb/internal/wire"
)

// A transaction is what a client has sent since begin. It is kept as it came, and, if it
// has not come at once, parsed again at commit: until then it costs nothing but its bytes.
// If a request has doomed it they are forgotten.
type transaction struct {
	began     uint64         // where its replies begin; an offset as in output
	queue     []byte         // charged to heldQueue
	dialects  []wire.Dialect // of each command in queue
	name      string         // of one that is to be prepared
	id        string         // the request ID of commit_once
	stamp     stamp.Stamp    // of its commit
	commands  int
	requests  int  // of the Table: a get has one for each key
	bytes     int  // of the queue, as far as they count towards the limit
	delaying  bool // the last command is after
	unlimited bool // it has a nolimit
	recall    *recall

	failed int    // the command that has doomed it, counted from 1, or 0
	reason string // its answer

	batch *batch // while it is committed
}

// transactions are empty, and keep a queue that is not large: Buffers does not count those.
var transactions = sync.Pool{New: func() any { return new(transaction) }}

func (s *Session) beginTransaction() {
	s.tx = transactions.Get().(*transaction)
	s.tx.began, s.tx.recall = s.out.end(), recalls.Get().(*recall)
}

// endTransaction forgets the transaction.
func (s *Session) endTransaction() {
	tx := s.tx
	if tx.batch != nil {
		s.account.release(heldBatch)
		tx.batch.free()
	}
	if tx.large() {
		s.account.giveBack(heldQueue, tx.queue)
		tx.queue = nil
	}
	tx.unlearn()
	*tx = transaction{queue: tx.queue[:0], dialects: tx.dialects[:0]}
	transactions.Put(tx)
	s.tx = nil
	s.forget()
}

// large reports whether there is one that holds memory which others may need: its client
// must not take for ever.
func (tx *transaction) large() bool { return tx != nil && cap(tx.queue) > smallBuffer }

// bypassesTransaction reports whether a request is answered as usual between begin and commit.
func bypassesTransaction(op wire.Op) bool {
	switch op {
	case wire.Nothing, wire.Quit, wire.Hangup, wire.Help, wire.Protocol:
		return true
	}
	return false
}

// handle is Session.handle within a transaction.
func (tx *transaction) handle(s *Session, sent []byte) bool {
	s.prefetcher.advance(s, s.req.Key)
	s.workLeft--
	switch s.req.Op {
	case wire.Abort:
		s.endTransaction()
		s.line("OK")
	case wire.Commit, wire.Prepare:
		tx.finish(s)
	default:
		answered := tx.add(s, sent)
		if !answered {
			s.meter.uncount()
			return false
		}
	}
	s.mark(0)
	return true
}

// finish answers commit or prepare.
func (tx *transaction) finish(s *Session) {
	tx.name, tx.id = string(s.req.Key), string(s.req.Arg)
	tx.stamp = s.req.Stamp
	if tx.id != "" && s.env.Cache {
		tx.failAt(&s.account, 1, wire.ErrOnceNoLog)
	}
	if tx.delaying {
		tx.fail(&s.account, wire.ErrAfter)
	}
	if tx.failed == 0 {
		tx.commit(s)
		return
	}
	s.out.buf = appendAborted(s.out.buf, tx.failed)
	s.line(s.entry.undecidedIfPassing(tx.reason))
	s.endTransaction()
}

// add queues the session's request, or refuses it. It returns false if it has postponed it instead.
func (tx *transaction) add(s *Session, sent []byte) (answered bool) {
	tx.remember(&s.req)
	keys := consumeKeys(&s.req)
	size := len(sent)
	if s.req.Op == wire.Send {
		size = min(size, store.MaxSendBytes)
	}
	reason := tx.check(&s.req, keys, size)
	if reason == "" && tx.failed == 0 {
		queued := tx.enqueue(s, sent, keys)
		if !queued {
			postponed := s.postpone()
			if postponed {
				tx.unlearn()
				return false
			}
			reason = wire.ErrNoMemory
		}
	}
	tx.commands++
	tx.bytes += size
	tx.delaying = s.req.Op == wire.After
	tx.unlimited = tx.unlimited || s.req.Op == wire.NoLimit
	if reason != "" {
		tx.fail(&s.account, reason)
	}
	s.line(cmp.Or(reason, "QUEUED"))
	return true
}

// modifiesSends reports whether a command only modifies later sends, and is no request of the Table.
func modifiesSends(op wire.Op) bool { return op == wire.After || op == wire.NoLimit }

// consumeKeys returns how many requests of the Table r becomes. It moves a get past its last key.
func consumeKeys(r *wire.Request) int {
	if modifiesSends(r.Op) {
		return 0
	}
	n := 1
	for r.Op == wire.Get && r.NextKey() {
		n++
	}
	return n
}

// check returns why a request with so many keys and bytes cannot be queued, or "".
func (tx *transaction) check(r *wire.Request, keys, size int) (reason string) {
	quiet := r.NoReply || r.Meta.Quiet
	tooLarge := backend.CheckSteps(tx.requests+keys) != nil || tx.bytes+size > store.MaxTransaction
	switch {
	case r.Op == wire.Error:
		return r.Err
	case !backend.Operations[r.Op].InTx || quiet:
		return wire.ErrTransaction
	case r.Op == wire.Send && len(r.Arg) > 0 && string(r.Arg) != wire.WantNumber, r.Op == wire.NoLimit && tx.unlimited:
		return wire.ErrTransaction
	case tx.delaying && r.Op != wire.Send:
		return wire.ErrAfter
	case tooLarge && tx.failed == 0:
		return wire.ErrManyRequests
	}
	return ""
}

// enqueue appends a request to the queue. If it lacks the memory, the caller tries again after postpone.
func (tx *transaction) enqueue(s *Session, sent []byte, keys int) bool {
	if need := len(tx.queue) + len(sent); need > cap(tx.queue) {
		larger := s.account.acquireBuffer(heldQueue, need)
		if larger == nil {
			return false
		}
		larger = append(larger, tx.queue...)
		s.account.giveBack(heldQueue, tx.queue)
		tx.queue = larger
	}
	tx.queue = append(tx.queue, sent...)
	tx.dialects = append(tx.dialects, s.idle.dialect)
	tx.requests += keys
	return true
}

// fail is failAt for the latest command.
func (tx *transaction) fail(a *account, reason string) { tx.failAt(a, max(1, tx.commands), reason) }

// failAt discards the queued commands. Commit then reports the first failure.
func (tx *transaction) failAt(a *account, command int, reason string) {
	if tx.failed == 0 {
		tx.failed, tx.reason = command, reason
	}
	a.giveBack(heldQueue, tx.queue)
	tx.queue, tx.dialects = nil, nil
}
