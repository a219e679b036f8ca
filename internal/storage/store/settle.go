package store

import (
	"slices"

	"weensydb/internal/storage/lock"
)

// settle ends a prepared transaction: with Commit it happens, with Abort it never does. Both
// can be asked again. An Abort of a name that nobody knows is remembered, too, so that a
// transaction which arrives late under that name is refused.
func (t *Table) settle(req *Request, res *Result) {
	if !t.locks.enabled() {
		res.Status = NoLog
		return
	}
	w := works.Get().(*work)
	defer w.free()
	var waiting []func()
	for again := true; again; {
		t.locks.mu.Lock()
		p := t.locks.prepared(string(req.Key))
		t.locks.mu.Unlock()
		var short int
		short, again = t.trySettle(w, p, req, res, &waiting)
		if short > 0 && !t.arena.Supply(short) {
			res.reset(res.Now)
			res.Status = NoMemory // of the system: what is allowed does not matter here
			break
		}
	}
	callAll(waiting)
}

// trySettle takes the four steps, if p is still the transaction of that name; otherwise, and
// if pages are missing, it has to be tried again.
func (t *Table) trySettle(w *work, p *Prepared, req *Request, res *Result, waiting *[]func()) (short int, again bool) {
	w.placeKeys(t, p)
	w.lock(t)
	defer w.unlock(t)
	res.reset(t.clock.now())
	if t.locks.prepared(string(req.Key)) != p {
		return 0, true
	}
	if req.Coordinated && req.HasCompare && (p == nil || p.Position != req.Compare) {
		res.Status = NotFound
		return 0, false
	}
	if t.locks.settled(p, req, res) {
		return 0, false
	}
	if p != nil && req.Permits != nil && !p.Within(req.Permits) {
		res.Status, res.Position = Denied, p.Position
		return 0, false
	}
	if snap := t.snapshot.Load(); snap != nil && !snap.savePrepared(p, snap.sink.Room) {
		res.Status, res.Position = SnapshotBusy, t.locks.ledgerPosition()
		return 0, false
	}
	floor := t.instant(res)
	if p != nil && req.Op == Commit {
		res.Moved = int(p.size)
		w.recall(t, p, res.Now, floor)
		if !w.ready(t) {
			res.Status, res.Position = SnapshotBusy, t.locks.ledgerPosition()
			return 0, false
		}
		if short = w.admit(t); short > 0 {
			return short, true
		}
	}
	end := endRecord(p, req)
	room, ok := t.reserveEnd(p, end, res)
	if !ok {
		w.retreat(t)
		res.Position = t.locks.ledgerPosition()
		return 0, false
	}
	number, saver, ok := t.appendAll(w, res, room, floor)
	if !ok {
		w.retreat(t)
		return 0, true
	}
	w.apply(t, number, saver)
	res.Number, res.Position = number, number
	if p == nil {
		t.locks.remember(number, end)
		return 0, false
	}
	*waiting = t.release(p, number, end, req.Elapsed)
	return 0, false
}

// settled answers req from a remembered outcome, and reports whether it has. p is the open transaction of that
// name, or nil. The caller holds m.mu.
func (m *lockManager) settled(p *Prepared, req *Request, res *Result) bool {
	// The client's own outcome comes first, because another user may have prepared the same name since.
	hasOwn := req.Owner != 0 && m.ledger.ended.own(string(req.Key), req.Owner) != nil
	if p != nil && !hasOwn {
		return false
	}
	end := m.ledger.ended.find(string(req.Key), req.Owner, req.Admin)
	res.Position = m.ledger.newest
	switch {
	case end == nil && req.Op == Commit:
		res.Status = NotFound
		return true
	case end == nil:
		return false
	case end.committed != (req.Op == Commit):
		res.Status = Decided
	case req.Op == Abort && req.Admin && end.owner != 0 && end.owner != req.Owner:
		return false // that abort holds only for its owner, and an admin's must hold for everyone
	}
	res.Number = end.position
	return true
}

// endRecord returns the effects by which req ends p, which may be nil. The outcome belongs to who
// has prepared it, and to who ends it, unless that is an admin.
func endRecord(p *Prepared, req *Request) []Effect {
	var owners []lock.Owner
	if p != nil {
		owners = append(owners, p.owner())
	}
	if req.Owner != 0 && !req.Admin {
		owners = append(owners, req.Owner)
	}
	end := []Effect{{Kind: (&ending{committed: req.Op == Commit}).kind(), Key: req.Key}}
	if owners == nil {
		return end
	}
	return appendOwners(end, slices.Compact(owners)...)
}

// placeKeys finds the stripes of the keys that p holds. There may be no p.
func (w *work) placeKeys(t *Table, p *Prepared) {
	w.stripes = [len(w.stripes)]uint64{}
	w.coordinates, w.promised, w.exchanged = true, true, false
	w.effects, w.decisions, w.steps = w.effects[:0], w.decisions[:0], w.steps[:0]
	if p == nil {
		w.overlay.begin(0)
		return
	}
	w.overlay.begin(len(p.Keys))
	for _, key := range p.Keys {
		w.cell(t, []byte(key))
	}
}

// recall makes the cells what p has decided. A flush counts as later than every transaction
// that was prepared before it: what they store is gone at once.
func (w *work) recall(t *Table, p *Prepared, now int64, floor uint64) {
	w.overlay.load(t, now, floor)
	w.effects, w.decisions = w.effects[:0], w.decisions[:0]
	for _, e := range p.effects {
		if e.Kind == removedMessage {
			w.decisions = append(w.decisions, lock.Decision{Effect: *e.Lock})
		}
		if !e.changesItem() {
			continue
		}
		c := &w.overlay.cells[w.cell(t, e.Key)]
		c.effect, c.changed, c.present = len(w.effects), true, false
		if e.settle(p, floor); e.Kind == Put {
			c.present = true
			c.now = view{Item: e.Item, value: e.parts[0], head: headSize(&e.Item, true, len(e.Key), e.ValueLen())}
		}
		w.effects = append(w.effects, e)
	}
}

// settle makes an effect of p what it is at a commit.
func (e *Effect) settle(p *Prepared, floor uint64) {
	if e.FreshCAS {
		e.FreshCAS, e.Item.CAS = false, p.Position
	}
	if p.Position < floor && e.changesItem() {
		e.Kind = Remove
	}
}

// reserveEnd takes the room for the record that ends a transaction: that which it was pledged.
func (t *Table) reserveEnd(p *Prepared, effects []Effect, res *Result) (room Reservation, ok bool) {
	if p == nil || p.pledge == (Reservation{}) || !res.allowed() {
		return t.reserve(res, effects, 0)
	}
	res.record = Record{res.Now, effects}
	room, p.pledge = p.pledge, Reservation{}
	t.log.Redeem(room)
	return room, true
}
