package store

import (
	"cmp"
	"math"
	"math/bits"
	"slices"
	"sync"

	"weensydb/internal/storage/arena"
	"weensydb/internal/storage/lock"
)

// A Transaction is requests that are executed in their order at one instant,
// all or none. Each sees what those before it have done. What is decided goes to an
// overlay (overlay.go) and not to the Table, so that nothing has to be undone; in
// the end each key that is other than before is one effect, and all of them are
// one record of the log.
//
// A request that fails ends it: one with any status but OK, except a read that
// finds nothing.
type Transaction struct {
	Requests []Request // of one or two keys, or a Coordinate with lock.Fence, Ack, Send or SendAfter
	Outcomes []Outcome // theirs, if all succeeded; as long as Requests
	Elapsed  int64     // ms, by the clock of locks

	// Name of a transaction that is only prepared: it happens with Commit, if ever.
	Name   string
	Owner  lock.Owner // of its outcome
	digest []byte

	Receipt *Receipt // or nil; not with a Name. It needs Elapsed.
	Span    *Span    // or nil

	Failed int    // the request that failed, counted from 1, or 0; the Result has its status
	Number uint64 // never smaller than that of a transaction that was before

	// Repeated: it is prepared since before, and has no Outcomes any more.
	Repeated bool
}

// Limits of a Transaction: they bound for how long others wait for it.
const (
	// MaxRequests is how many requests it has at most.
	MaxRequests = 1024

	// MaxTransaction bounds the values that it reads, those that it writes, and those
	// that it replaces or removes: so many bytes each.
	MaxTransaction = 8 << 20
)

// work is what the execution of a transaction needs beside the Table.
type work struct {
	stripes [stripeCount / 64]uint64 // a bit for each that it locks
	overlay overlay
	steps   []step
	effects []Effect
	ids     []uint64 // given to its insertions, in their order
	bytes   []byte   // values that are neither in a request nor in the Table

	needs [stripeCount]need

	read, written, replaced int  // bytes of values
	exchanged               bool // values have changed their places

	coordinates bool // it asks for locks or mailboxes, too
	decisions   []lock.Decision
	elapsed     int64

	// See transaction_send.go.
	sends, acks int
	drains      bool
	pledges     []Reservation
	numbers     []uint64 // of the messages, except the last

	prepares  bool // it is not to happen yet
	promised  bool // it has its memory: it was prepared, or see findRoom
	unbounded bool // it stands for a single write, which may be of any size
	restores  bool // no quota applies; see Request.Uncounted
	single    Transaction
	request   [1]Request
	outcome   [1]Outcome
}

// A step is what is known of a request while the transaction goes on.
type step struct {
	cells [2]int // of its keys
	fetch bool   // it is a Get that has found value
	value piece

	// Where its outcome has to learn what only the log tells: of which insertions the
	// items are, 0 if they were there before, and whether the CAS token is new.
	insertions [2]int
	fresh      bool
}

var works = sync.Pool{New: func() any { return new(work) }}

// maxKeptBytes is the size of the largest buffer that is used again.
const maxKeptBytes = 64 << 10

// free forgets what w points to.
func (w *work) free() {
	w.overlay.clear()
	clear(w.steps)
	clear(w.effects)
	clear(w.decisions)
	w.request, w.outcome, w.single = [1]Request{}, [1]Outcome{}, Transaction{}
	if cap(w.bytes) > maxKeptBytes {
		w.bytes = nil
	}
	works.Put(w)
}

// transact runs req.Tx.
func (t *Table) transact(req *Request, res *Result) {
	w := works.Get().(*work)
	defer w.free()
	w.unbounded = (req.Tx.Receipt != nil || req.Tx.Span != nil) && len(req.Tx.Requests) == 1 && req.Tx.Requests[0].Op != Get
	w.restores = req.Uncounted
	if !t.locks.enabled() && (req.Tx.Name != "" || req.Tx.Receipt != nil) {
		res.Status = NoLog
		return
	}
	if req.Tx.Name != "" && !coordinated(req.Tx.Name) {
		req.Tx.digest = digest(req.Tx.Requests)
	}
	t.runAll(w, req.Tx, res)
}

// exchange swaps two values: a transaction of one request.
func (t *Table) exchange(req *Request, res *Result) {
	w := works.Get().(*work)
	defer w.free()
	w.unbounded, w.restores = true, false
	w.request[0] = *req
	w.single = Transaction{Requests: w.request[:], Outcomes: w.outcome[:]}
	t.runAll(w, &w.single, res)
	if res.Status == OK {
		res.Outcome = w.outcome[0]
	}
}

// runAll executes a transaction, and makes room for it if there is none.
func (t *Table) runAll(w *work, tx *Transaction, res *Result) {
	w.place(t, tx)
	for try := 0; ; try++ {
		tx.Failed = 0
		short := t.tryAll(w, tx, res)
		if short == 0 {
			return
		}
		how, status := t.findRoom(short, try, res)
		if status == NoMemory && w.drains && t.borrowToDrain(short, try) {
			how, status = arena.Promised, OK
		}
		if w.promised = how == arena.Promised; status == OK {
			continue
		}
		res.fail(status)
		if status == SSDBusy {
			return
		}
		w.lock(t)
		res.Position = w.newest(t)
		w.each(t, func(s *stripe) { s.giveSpare(t.arena) }) // some got theirs
		w.unlock(t)
		tx.Failed = w.firstWrite()
		if status == NoMemory {
			t.refused.count(short, res)
		}
		return
	}
}

// place finds out which keys there are, and which stripes they are in, before
// anything is locked.
func (w *work) place(t *Table, tx *Transaction) {
	requests := tx.Requests
	w.stripes = [len(w.stripes)]uint64{}
	w.steps = resized(w.steps, len(requests))
	w.overlay.begin(2 * len(requests))
	w.prepares, w.promised = tx.Name != "", false
	w.coordinates = w.prepares || tx.Receipt != nil || tx.Span != nil
	for i := range requests {
		req := &requests[i]
		if req.Op == Coordinate {
			w.coordinates, w.steps[i] = t.locks.enabled(), step{}
			continue
		}
		w.steps[i] = step{cells: [2]int{w.cell(t, req.Key)}}
		if req.Op == Exchange {
			w.steps[i].cells[1] = w.cell(t, req.Key2)
			w.overlay.cells[w.steps[i].cells[1]].foreign = tx.Span != nil && tx.Span.Steps[i].Foreign[1]
		}
		w.overlay.cells[w.steps[i].cells[0]].foreign = tx.Span.foreign(i)
	}
}

// resized returns s with n elements, in the memory that it has if that will do.
func resized[T any](s []T, n int) []T {
	if cap(s) < n {
		return make([]T, n)
	}
	return s[:n]
}

func (w *work) cell(t *Table, key []byte) int {
	i, tag := t.place(key)
	w.stripes[i/64] |= 1 << (i % 64)
	return w.overlay.cell(key, i, tag)
}

// each calls f for every stripe that the transaction locks, in ascending order.
func (w *work) each(t *Table, f func(s *stripe)) {
	for i, word := range w.stripes {
		for ; word != 0; word &= word - 1 {
			f(&t.stripes[i*64+bits.TrailingZeros64(word)])
		}
	}
}

func (w *work) lock(t *Table) {
	w.each(t, func(s *stripe) { s.mu.Lock() })
	if w.coordinates {
		t.locks.mu.Lock()
	}
}

func (w *work) unlock(t *Table) {
	if w.coordinates {
		t.locks.mu.Unlock()
	}
	w.each(t, func(s *stripe) { s.unlock(t) })
}

// newest returns the position that whatever the transaction finds rests on. The
// stripes are locked.
func (w *work) newest(t *Table) uint64 {
	position := t.floor.Load()
	w.each(t, func(s *stripe) { position = max(position, s.newest) })
	if w.coordinates {
		position = max(position, t.locks.position())
	}
	return position
}

// tryAll is tryOne for a transaction. Before it is tried again, the index must have none of its placeholders,
// which work.retreat removes. Each attempt resets res and the overlay itself.
func (t *Table) tryAll(w *work, tx *Transaction, res *Result) (short int) {
	w.lock(t)
	defer w.unlock(t)
	defer w.withdrawPledges(t)
	if tx.Name != "" && t.locks.known(tx, res) {
		return 0
	}
	if tx.Receipt != nil && t.locks.replayTransaction(tx, res) {
		return 0
	}
	if p := w.holder(t, tx); p != nil {
		res.held(p)
		return 0
	}
	if w.refused(t.access.Load(), tx) {
		res.reset(res.Now)
		res.Status = Elsewhere
		if p := t.locks.pinnerOf(tx); p != nil { // it waits here, as for a key
			res.held(p)
		}
		return 0
	}
	for {
		res.reset(res.Now)
		floor := t.instant(res)
		position := w.newest(t)
		w.overlay.load(t, res.Now, floor)
		if t.ssd != nil {
			if res.Status = w.borrowAll(t, tx, res); res.Status != OK {
				return 0
			}
		}
		status := t.decideAll(w, tx, res)
		if tx.Span != nil && (tx.Span.Wrong || tx.Span.straddlesFlush(t.flushDue.Load() != 0)) {
			status = Elsewhere
		}
		moved := w.read + w.written + w.replaced
		if status == OK && !t.fetchAll(w, tx, res) {
			status = NoRoom
		}
		if tx.Receipt != nil {
			if status, short = t.locks.addReceipt(w, tx, status, res); short > 0 {
				return short
			}
			position = max(position, t.locks.position())
		}
		failure := OK
		if coordinated(tx.Name) && status.failedCondition() {
			failure, status = status, OK
			w.discard()
		}
		if status == OK {
			w.gather(t, tx)
		}
		if status == OK && tx.Name == "" && !w.ready(t) {
			status = SnapshotBusy
		}
		res.reset(res.Now) // it has served for the single outcomes
		res.Moved = moved
		if status != OK {
			res.Status, res.Position = status, position
			return 0
		}
		if w.exceedsQuota(t, res) {
			return overQuota
		}
		if tx.Name != "" {
			again := false
			if short, again = t.prepare(w, tx, res, floor); again {
				continue
			}
			res.Status = cmp.Or(res.Status, failure)
			return short
		}
		if res.note != nil {
			res.note.keepValues(w.read, res)
		}
		if len(w.effects)+w.overlay.insertions == 0 {
			tx.Number = t.latest()
			w.finish(t, tx, res, 0)
			res.Position = position
			return 0
		}
		if short = w.admit(t); short > 0 {
			return short
		}
		if res.note != nil { // appendAll encodes it again, with the IDs. None takes more room than these.
			w.ids = append(w.ids[:0], slices.Repeat([]uint64{math.MaxUint64}, w.overlay.insertions)...)
			w.numbers = append(w.numbers[:0], slices.Repeat([]uint64{unnumbered}, max(w.sends-1, 0))...)
			res.note.tx = tx
			w.effects = append(w.effects, res.note.ofSteps(w))
		}
		var room Reservation
		ok := w.pledgeNumbers(t, res)
		if ok {
			room, ok = t.reserve(res, w.effects, w.overlay.insertions)
		}
		if !ok {
			w.retreat(t)
			tx.Failed = w.firstWrite()
			res.Position = position
			return 0
		}
		number, saver, ok := t.appendAll(w, res, room, floor)
		if !ok {
			w.retreat(t)
			continue // a flush came in between: what was decided may be wrong
		}
		if w.apply(t, number, saver); tx.Span != nil {
			t.locks.annotate(tx.Span.Annotations, number)
		}
		tx.Number = number
		w.finish(t, tx, res, number)
		res.Position = max(position, number)
		return 0
	}
}

// latest returns the newest position that was ever given.
func (t *Table) latest() uint64 {
	t.appendMu.Lock()
	defer t.appendMu.Unlock()
	return max(t.last, t.given)
}

// firstWrite is the request that is named when there is no room for the whole.
func (w *work) firstWrite() int {
	for i := range w.steps {
		if len(w.overlay.cells) > 0 && w.overlay.cells[w.steps[i].cells[0]].changed {
			return i + 1
		}
	}
	return 1
}

// learn completes the outcomes with the IDs and the position that the log has assigned.
func (w *work) learn(tx *Transaction, position uint64) {
	numbers := w.numbers
	for i := range tx.Requests {
		out, st := &tx.Outcomes[i], &w.steps[i]
		if len(numbers) > 0 && tx.Requests[i].sends() {
			out.Number, numbers = numbers[0], numbers[1:]
		}
		if n := st.insertions[0]; n > 0 {
			out.Item.ID = w.ids[n-1]
		}
		if n := st.insertions[1]; n > 0 {
			out.ID2 = w.ids[n-1]
		}
		if st.fresh {
			out.Item.CAS = position
		}
	}
}

// finish completes the outcomes, and counts the requests.
func (w *work) finish(t *Table, tx *Transaction, res *Result, position uint64) {
	w.learn(tx, position)
	for i := range tx.Requests {
		req, out, st := &tx.Requests[i], &tx.Outcomes[i], &w.steps[i]
		if req.Op == Coordinate {
			continue
		}
		c := &w.overlay.cells[st.cells[0]]
		if c.foreign {
			continue
		}
		s := &t.stripes[c.stripe]
		s.counters.count(req, out.Status, c.changed)
		switch {
		case !c.found && req.Op != Set && req.usesItem():
			s.noteMiss(t, c.tag)
		case c.found && !c.changed && req.Op == Get && !req.NoBump:
			bump(t.arena, c.was.loc, res.Now)
		}
	}
}
