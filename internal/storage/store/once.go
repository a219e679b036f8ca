package store

import (
	"slices"

	"weensydb/internal/base/slot"
	"weensydb/internal/base/stamp"
)

// A write with a stamp takes effect at most once, and every copy of it gets the same result. Its record has a note of
// that result, and the Table keeps the notes of each session's latest batch (sessions.go). The copies of a session's
// writes are executed one at a time, and the first of these rules that applies decides:
//
//  1. A write that has a note gets that result, once its record is stable.
//  2. If its note may have been dropped, or the budget has no room for one, the copy is refused, and nothing is logged.
//     That is final only if it is the first copy.
//  3. It is Withdrawn if it cancels, or if a later write of its batch has been executed. With shards, that write must
//     be in the same slot.
//  4. It is Late if the stamp clock has passed its deadline, or is further from it than the client intended. The
//     rest of its batch is then Late too, so that the client can send it all again in order.
//  5. It is executed.
//
// A result without effects gets a record of its own, or a delayed copy could succeed after the client has seen the
// failure. A stamp.Lone write needs none. If its reply is lost, the next copy may be executed instead, because the
// client has seen no result, and no later write of the batch exists.
//
// With shards, a note belongs to the slot of its keys, and moves with them. Shard 0 executes the writes that have
// several slots, and keeps their notes.

// NoSlot is the Request.Slot of a request that does not have exactly one.
const NoSlot = slot.Count

// Slot returns the slot of all keys of req, or NoSlot. Locks and mailboxes have none.
func (req *Request) Slot() int {
	switch req.Op.Properties().Scope {
	case ScopeOneItem:
		return slot.Of(req.Key)
	case ScopeTwoItems:
		if first := slot.Of(req.Key); first == slot.Of(req.Key2) {
			return first
		}
	case ScopeTransaction:
		first := NoSlot
		for i := range req.Tx.Requests {
			own := req.Tx.Requests[i].Slot()
			if i > 0 && own != first {
				return NoSlot
			}
			first = own
		}
		return first
	}
	return NoSlot
}

// keepsNotes reports whether the Table has the notes of a slot, and may add some.
func (a *Access) keepsNotes(n int) bool {
	switch {
	case a == nil:
		return true
	case n == NoSlot:
		return a.Locks && !a.Closed
	}
	return a.Spanned.Has(n) && !a.Closed
}

// Final reports whether a resent write that ends with s has a note, so that no other copy can end differently.
func (s Status) Final() bool {
	return s == OK || s.failedCondition() || s == NoMemory || s == TooLarge || s == MailboxFull || s == Late || s == Withdrawn
}

// executeOnce applies the rules to a stamped request. execute is rule 5.
func (t *Table) executeOnce(req *Request, res *Result, execute func(*Request, *Result)) {
	b := t.sessions.bucket(req.Stamp.Session)
	b.mu.Lock()
	defer b.mu.Unlock()
	home := req.Slot()
	if !t.access.Load().keepsNotes(home) {
		res.fail(Elsewhere)
		return
	}

	p := &b.pending
	p.begin(&t.sessions, req, home)
	defer p.end()
	s := b.find(p.key)
	if i, found := s.find(&req.Stamp); found {
		t.answerFromNote(s, &s.notes[i], req, res)
	} else {
		t.executeAnew(b, s, req, res, execute)
	}
	if res.Status == Late {
		res.Number = uint64(t.sessions.time(res.Now))
	}
}

// executeAnew applies the other rules to a write without a note. s is its session, or nil.
func (t *Table) executeAnew(b *sessionBucket, s *session, req *Request, res *Result, execute func(*Request, *Result)) {
	p := &b.pending
	status, noted := t.judge(s, p, res.Now)
	onlyReads := req.Op == Get && !req.Touch && !req.Vivify // Its only effect can be to win the right to renew the item.
	switch {
	case status == OK:
		res.note = p
		execute(req, res)
		res.note = nil
	case onlyReads && status == ManyStamps:
		execute(req, res)
	case onlyReads && (status != Late || !noted): // No client may be waiting for this copy, so it must not win.
		read := *req
		read.MayWin, read.Recache = false, false
		execute(&read, res)
	default:
		res.fail(status)
	}

	switch {
	case p.position != 0, !noted, !res.Status.Final():
	case !onlyReads && req.Stamp.Mode != stamp.Lone:
		t.logNote(p, res)
	case req.Stamp.IsResent(): // A delayed copy must not win later. The read succeeds even if the log has no room.
		t.logNote(p, &Result{Outcome: res.Outcome, Now: res.Now, Allowed: res.Allowed})
		res.Position = max(res.Position, p.position)
	}
	if p.position != 0 {
		t.sessions.add(b, s, &p.noteRecord, res.Now)
	}
}

// judge applies the rules 2 to 4, and reports whether the result may be noted. It returns OK for rule 5.
func (t *Table) judge(s *session, p *pendingNote, clock int64) (status Status, noted bool) {
	st, now := &p.req.Stamp, t.sessions.time(clock)
	dropped := s != nil && s.batch > st.Batch || st.Deadline <= t.sessions.floor.Load()
	tooDistant := st.Deadline > now+2*stamp.MaxLife.Milliseconds() // Its session would be kept for too long.
	switch {
	case (dropped || tooDistant) && st.IsResent():
		return Forgotten, false
	case dropped || tooDistant:
		return Late, false
	case !t.sessions.admits(s, p):
		return ManyStamps, false
	case st.Mode == stamp.Cancel, s.overtaken(p, t.access.Load() != nil):
		return Withdrawn, true
	case p.late(clock), s.followsLate(st):
		return Late, true
	}
	return OK, true
}

// overtaken reports whether a later write of the batch of p has been executed. s may be nil.
func (s *session) overtaken(p *pendingNote, sharded bool) bool {
	if s == nil || s.batch != p.batch {
		return false
	}
	next, _ := s.find(&p.req.Stamp)
	return slices.ContainsFunc(s.notes[next:], func(later keptNote) bool {
		status := Status(s.results[later.start])
		return (!sharded || later.slot == p.slot) && status != Late && status != Withdrawn
	})
}

// followsLate reports whether the previous write of the batch was Late. s may be nil.
func (s *session) followsLate(st *stamp.Stamp) bool {
	next, _ := s.find(st)
	return next > 0 && Status(s.results[s.notes[next-1].start]) == Late
}

// late applies rule 4 at a time of the Table's clock. It is applied again under the locks that order the write, so a
// copy never follows a write that began after its deadline.
func (p *pendingNote) late(clock int64) bool {
	left := p.deadline - p.sessions.time(clock)
	return left < 0 || left > 1000*int64(p.req.Stamp.Life)+stamp.MaxSkew.Milliseconds()
}

// logNote logs the result of a write without effects. If that fails, res has the reason instead.
func (t *Table) logNote(p *pendingNote, res *Result) {
	res.effects[0] = p.ofResult(res)
	t.appendMu.Lock()
	defer t.appendMu.Unlock()
	if t.logResultLocked(res, res.effects[:1]) {
		p.position, res.Position = t.last, t.last
	}
}

// answerFromNote applies rule 1.
func (t *Table) answerFromNote(s *session, n *keptNote, req *Request, res *Result) {
	complete := readResult(s.results[n.start:n.end], n.origin, req, res)
	switch {
	case complete:
	case req.Op == Get:
		t.reread(req, res)
	default:
		res.fail(Forgotten)
	}
	res.Position = max(res.Position, n.position)
}

// reread adds the value to the noted outcome of a Get. If the item has changed since, the result is that of a new read.
func (t *Table) reread(req *Request, res *Result) {
	noted := res.Outcome
	res.reset(res.Now)
	t.executeOne(&Request{Op: Get, Key: req.Key, NoBump: true, Uncounted: true}, res)
	if res.Status == OK && res.Item.ID == noted.Item.ID && res.Item.CAS == noted.Item.CAS {
		noted.Value, noted.ValueLen = res.Value, res.ValueLen
		res.Outcome = noted
	}
}
