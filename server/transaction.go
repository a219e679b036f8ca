package server

import (
	"sync"

	"weensydb/internal/backend"
	"weensydb/store"
	"weensydb/wire"
)

// A transaction is what a client has sent since begin. It is kept as it came, and, if it
// has not come at once, parsed again at commit: until then it costs nothing but its bytes.
// If a request has doomed it they are forgotten.
type transaction struct {
	began    uint64         // where its replies begin; counted as Session.base is
	queue    []byte         // lent by Buffers
	dialects []wire.Dialect // of each command in queue
	name     string         // of one that is to be prepared
	id       string         // the request ID of commit_once
	commands int
	requests int // of the Table: a get has one for each key
	recall   *recall

	failed int    // the command that has doomed it, counted from 1, or 0
	reason string // its answer

	batch *batch // while it is committed
}

// transactions are empty, and keep a queue that is not large: Buffers does not count those.
var transactions = sync.Pool{New: func() any { return new(transaction) }}

func (s *Session) beginTransaction() {
	s.tx = transactions.Get().(*transaction)
	s.tx.began, s.tx.recall = s.base+uint64(len(s.out)), recalls.Get().(*recall)
}

// endTransaction forgets the transaction.
func (s *Session) endTransaction() {
	tx := s.tx
	if b := tx.batch; b != nil {
		s.env.Buffers.refund(b.cost)
		b.free()
	}
	if tx.large() {
		s.env.Buffers.giveBack(tx.queue)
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

// queue answers a request within a transaction. It reports false for one that is
// answered as it always is.
func (s *Session) queue(sent []byte) bool {
	tx := s.tx
	switch s.req.Op {
	case wire.Nothing, wire.Quit, wire.Hangup, wire.Help, wire.Protocol:
		return false
	case wire.Abort:
		s.endTransaction()
		s.line("OK")
		return true
	case wire.Commit, wire.Prepare:
		if tx.name, tx.id = string(s.req.Key), string(s.req.Arg); tx.id != "" && s.env.Cache {
			s.failTransaction(1, wire.ErrOnceNoLog)
		}
		if tx.failed > 0 {
			s.aborted(tx.failed)
			s.line(tx.reason)
			s.endTransaction()
			return true
		}
		s.commit()
		return true
	}
	tx.remember(&s.req)
	reason := s.enqueue(sent)
	if s.repeat {
		tx.unlearn()
		return true
	}
	if tx.commands++; reason != "" {
		s.failTransaction(tx.commands, reason)
		s.line(reason)
		return true
	}
	s.line("QUEUED")
	return true
}

// failTransaction discards the queued commands. Commit then reports the first failure.
func (s *Session) failTransaction(command int, reason string) {
	tx := s.tx
	if tx.failed == 0 {
		tx.failed, tx.reason = command, reason
	}
	s.env.Buffers.giveBack(tx.queue)
	tx.queue, tx.dialects = nil, nil
}

// enqueue adds the request to the queue, postpones it, or says why it cannot be there.
func (s *Session) enqueue(sent []byte) (reason string) {
	tx, r := s.tx, &s.req
	n := 1
	for r.Op == wire.Get && r.NextKey() {
		n++
	}
	switch {
	case r.Op == wire.Error:
		return r.Err
	case !backend.Operations[r.Op].InTx || r.NoReply || r.Meta.Quiet:
		return wire.ErrTransaction
	case tx.failed > 0:
		return "" // it will not be executed
	case tx.requests+n > store.MaxRequests || len(tx.queue)+len(sent) > store.MaxTransaction:
		return wire.ErrManyRequests
	}
	if len(tx.queue)+len(sent) > cap(tx.queue) {
		larger := s.acquireBuffer(len(tx.queue) + len(sent))
		if larger == nil {
			s.repeat = s.postpone()
			return wire.ErrNoMemory
		}
		larger = append(larger, tx.queue...)
		s.env.Buffers.giveBack(tx.queue)
		tx.queue = larger
	}
	tx.queue = append(tx.queue, sent...)
	tx.dialects = append(tx.dialects, s.dialect)
	tx.requests += n
	return ""
}
