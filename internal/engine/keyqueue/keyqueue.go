// Package keyqueue orders the requests that wait for a key held by a prepared transaction.
//
// Each contended key has a queue. When the holder ends, only the first waiter gets a turn: it is
// woken and executed again. If it finds the key held, it returns to the front and the queue waits
// for the new holder. Otherwise the turn passes to the next waiter. A hand-off therefore costs two
// executions, however many requests wait.
package keyqueue

import (
	"container/list"
	"slices"
	"strconv"
	"sync/atomic"
	"time"

	"weensydb/internal/base/lockcheck"
	"weensydb/internal/storage/store"
)

// Queues holds the queues of one Table. It is safe for concurrent use.
type Queues struct {
	table       *store.Table
	turnTimeout time.Duration
	active      atomic.Bool // there is a queue

	mu     lockcheck.Mutex // guards the rest, the queues and the waiters
	queues map[string]*queue
	turns  map[*store.Request]*waiter
	calls  []func() // see unlock
}

// A queue either waits for the key's holder, or has given one waiter the turn.
type queue struct {
	key     string
	waiters list.List // of *waiter, by deadline
	turn    *waiter
	await   *store.Wait // for the holder
}

type waiter struct {
	req      *store.Request
	name     string // see nameOf
	deadline int64
	wake     func(timedOut bool)
	timer    *time.Timer // ends the wait, and later the turn
	queue    *queue
	place    *list.Element // nil once it is woken
}

// New returns empty queues. If a waiter does not use its turn within turnTimeout, for example
// because its client has stopped reading, all waiters of that key are woken: passing the turn on
// would let each stalled client add another delay.
func New(t *store.Table, turnTimeout time.Duration) *Queues {
	return &Queues{table: t, turnTimeout: turnTimeout, queues: map[string]*queue{}, turns: map[*store.Request]*waiter{}}
}

// Wait queues req, which ended with store.Held, by req.GiveUp. holder is nil if Defers said so.
// wake is called once, possibly before Wait returns: when req should be executed again, or with
// timedOut after timeout or cancel. After that execution, call Wait again or Done.
func (qs *Queues) Wait(req *store.Request, holder *store.Prepared, timeout time.Duration, wake func(timedOut bool)) (cancel func()) {
	w := &waiter{req: req, name: nameOf(req), deadline: req.GiveUp, wake: wake}
	qs.mu.Lock()
	defer qs.unlock()
	key := qs.blockedKeyLocked(req, holder)
	q := qs.queues[key]
	first := q == nil
	if first {
		q = &queue{key: key}
		qs.queues[key] = q
		qs.active.Store(true)
	}
	if before := qs.turns[req]; before != nil && before.queue == q {
		qs.endTurnLocked(q)
		first = true
	} else if before != nil {
		qs.passLocked(before.queue)
	}
	q.insert(w, first)
	cancel = func() { qs.cancel(w) }
	w.timer = time.AfterFunc(timeout, cancel)
	switch {
	case first && holder == nil:
		qs.passLocked(q)
	case first:
		await := &store.Wait{Ended: func(bool) { qs.released(q) }}
		q.await = await
		qs.calls = append(qs.calls, func() { qs.table.Await(await, holder) })
	}
	return cancel
}

// insert orders waiters by deadline, so that a request that needs several keys keeps its seniority
// from one queue to the next.
func (q *queue) insert(w *waiter, front bool) {
	w.queue = q
	for at := q.waiters.Back(); at != nil && !front; at = at.Prev() {
		if at.Value.(*waiter).deadline <= w.deadline {
			w.place = q.waiters.InsertAfter(w, at)
			return
		}
	}
	w.place = q.waiters.PushFront(w)
}

// Done passes on the turn of req, if it has one.
func (qs *Queues) Done(req *store.Request) {
	qs.mu.Lock()
	defer qs.unlock()
	w := qs.turns[req]
	if name := nameOf(req); name != "" {
		qs.wakeRepeatsLocked(name)
	}
	if w != nil {
		qs.passLocked(w.queue)
	}
}

// nameOf returns the name under which req prepares a transaction, or "".
func nameOf(req *store.Request) string {
	if req.Tx == nil {
		return ""
	}
	return req.Tx.Name
}

// wakeRepeatsLocked wakes the other copies of a prepare, which would wait for their own transaction.
func (qs *Queues) wakeRepeatsLocked(name string) {
	for _, q := range qs.queues {
		for at := q.waiters.Front(); at != nil; {
			w := at.Value.(*waiter)
			if at = at.Next(); w.name == name {
				qs.wakeLocked(w, false)
			}
		}
	}
}

// Defers reports whether tx, which has not waited yet, would be prepared on a key that has a
// queue. It then sets tx.Failed, and the request must Wait. Other requests need not ask: they do
// not keep the key.
func (qs *Queues) Defers(tx *store.Transaction) bool {
	// The Table answers a repeated prepare at once. It must not wait for itself.
	if tx.Name == "" || !qs.active.Load() || qs.table.Knows(tx.Name) {
		return false
	}
	qs.mu.Lock()
	defer qs.mu.Unlock()
	for i := range tx.Requests {
		r := &tx.Requests[i]
		for _, key := range keysOf(r) {
			// A key is free for a moment before a waiter has the turn. Several transactions can
			// depend on one grant, so there only the turn counts.
			if q := qs.queues[key]; q != nil && (r.Op != store.Coordinate || q.turn != nil) {
				tx.Failed = i + 1
				return true
			}
		}
	}
	return false
}

// keysOf returns the names of the queues that r can wait in.
func keysOf(r *store.Request) []string {
	switch r.Op {
	case store.Coordinate: // a grant or a message
		return []string{"#" + strconv.FormatUint(r.Lock.Number, 10)}
	case store.Exchange:
		return []string{"k" + string(r.Key), "k" + string(r.Key2)}
	}
	return []string{"k" + string(r.Key)}
}

// blockedKeyLocked returns the name of the queue that req has to wait in.
func (qs *Queues) blockedKeyLocked(req *store.Request, holder *store.Prepared) string {
	if req.Tx != nil {
		req = &req.Tx.Requests[req.Tx.Failed-1]
	}
	keys := keysOf(req)
	if len(keys) == 1 || holder == nil && qs.queues[keys[0]] != nil || holder != nil && slices.Contains(holder.Keys, string(req.Key)) {
		return keys[0]
	}
	return keys[1]
}

func (qs *Queues) released(q *queue) {
	qs.mu.Lock()
	defer qs.unlock()
	q.await = nil
	qs.passLocked(q)
}

// cancel ends the wait of w, or its turn.
func (qs *Queues) cancel(w *waiter) {
	qs.mu.Lock()
	defer qs.unlock()
	q := w.queue
	switch {
	case q.turn == w:
		qs.passLocked(q)
	case w.place != nil:
		qs.wakeLocked(w, true)
		if await := q.await; await != nil && q.waiters.Len() == 0 {
			qs.calls = append(qs.calls, func() { qs.table.GiveUp(await) })
		}
	}
}

// expire wakes the whole queue if w has not used its turn.
func (qs *Queues) expire(w *waiter) {
	qs.mu.Lock()
	defer qs.unlock()
	if q := w.queue; q.turn == w {
		for q.waiters.Len() > 0 {
			qs.wakeLocked(q.waiters.Front().Value.(*waiter), false)
		}
		qs.passLocked(q)
	}
}

// passLocked gives the turn to the first waiter, or removes the queue if there is none.
func (qs *Queues) passLocked(q *queue) {
	qs.endTurnLocked(q)
	if q.waiters.Len() == 0 {
		delete(qs.queues, q.key)
		qs.active.Store(len(qs.queues) > 0)
		return
	}
	w := q.waiters.Front().Value.(*waiter)
	qs.wakeLocked(w, false)
	q.turn, qs.turns[w.req] = w, w
	w.timer = time.AfterFunc(qs.turnTimeout, func() { qs.expire(w) })
}

func (qs *Queues) endTurnLocked(q *queue) {
	if w := q.turn; w != nil {
		w.timer.Stop()
		delete(qs.turns, w.req)
		q.turn = nil
	}
}

func (qs *Queues) wakeLocked(w *waiter, timedOut bool) {
	w.queue.waiters.Remove(w.place)
	w.place = nil
	w.timer.Stop()
	qs.calls = append(qs.calls, func() { w.wake(timedOut) })
}

// unlock releases mu, and then makes the calls that must not run under it.
func (qs *Queues) unlock() {
	calls := qs.calls
	qs.calls = nil
	qs.mu.Unlock()
	for _, call := range calls {
		call()
	}
}
