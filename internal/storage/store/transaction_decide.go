package store

import (
	"weensydb/internal/storage/lock"
	"weensydb/internal/storage/recordkind"
)

// decideAll decides the requests one after the other over the overlay, and returns
// the status of the first that fails, or OK.
func (t *Table) decideAll(w *work, tx *Transaction, res *Result) Status {
	w.read, w.written, w.replaced, w.bytes, w.exchanged = 0, 0, 0, w.bytes[:0], false
	w.decisions, w.sends, w.acks, w.drains = w.decisions[:0], 0, 0, false
	w.elapsed, w.numbers = tx.Elapsed, w.numbers[:0]
	for i := range tx.Requests {
		req := &tx.Requests[i]
		var status Status
		if tx.Span == nil {
			status = t.decideStep(w, req, &w.steps[i], res)
		} else {
			status = t.decideSpanned(w, tx, i, res)
		}
		missed := status == NotFound && req.Op.Properties().ReadOnly
		if status != OK && !missed {
			tx.Failed = i + 1
			return status
		}
		tx.Outcomes[i] = res.Outcome
	}
	w.drains = t.locks.drainsQueue(w)
	if w.sends > 0 {
		return t.locks.fitMailboxes(tx, w.elapsed)
	}
	return OK
}

// decideStep decides one request.
func (t *Table) decideStep(w *work, req *Request, st *step, res *Result) Status {
	if req.Op == Coordinate {
		res.reset(res.Now)
		return t.locks.decideLockStep(w, req.Lock, res)
	}
	cells := [2]*cell{&w.overlay.cells[st.cells[0]], &w.overlay.cells[st.cells[1]]}
	c := cells[0]
	cur := c.current(res.Now)
	if req.Op == Exchange {
		res.reset(res.Now)
		decideExchange(cur, cells[1].current(res.Now), req, res)
		w.exchanged = w.exchanged || res.n > 0
	} else {
		t.decide(cur, req, res)
	}
	*st = step{cells: st.cells, insertions: [2]int{c.insertion}, fresh: c.fresh}
	if cur != nil {
		res.Size = cur.size() + slotSize
		if st.fetch = req.Op == Get && !req.NoValue; st.fetch {
			st.value = cur.value
			w.read += cur.value.len()
		}
	}
	for i := range res.n {
		if !w.note(t, cells[i], &res.effects[i], req.Op) {
			return TooLarge
		}
	}
	if w.read > MaxTransaction {
		return TooLarge
	}
	if c.present { // a Delete tells of the item that was there
		st.insertions[0], st.fresh = c.insertion, c.fresh
	}
	if req.Op == Exchange {
		st.insertions[1] = cells[1].insertion
	}
	return res.Status
}

// decideLockStep decides what has no overlay: a send, whether a lock is held, and a message lent.
// What an earlier request of the transaction has acknowledged is lent no more.
func (m *lockManager) decideLockStep(w *work, c *Coordination, res *Result) Status {
	if !m.enabled() {
		return NoLog
	}
	if c.Op.Sends() {
		return m.decideSend(w, c, res.Now)
	}
	d := m.table.Decide(&c.Request, w.elapsed)
	switch {
	case d.Status == lock.Bound:
		res.Holder = m.ledger.pinner(&c.Request)
		return Held
	case d.Status == lock.Denied:
		return Denied
	case d.Status != lock.OK:
		return Lost
	case d.Effect.Kind == 0 && w.prepares:
		d.Effect = lock.Effect{Kind: lock.Pinned, Names: c.Names, Number: c.Number}
		w.decisions = append(w.decisions, d)
		return OK
	case d.Effect.Kind == 0:
		return OK
	case w.prepares && !recordkind.Table[d.Effect.Kind].InPrepared:
		return Denied // A commit would drop the effect, and a replay would reject the record.
	}
	for i := range w.decisions {
		if before := &w.decisions[i].Effect; before.Number == d.Effect.Number && before.Names[0] == d.Effect.Names[0] {
			return Lost
		}
	}
	w.decisions = append(w.decisions, d)
	w.acks++
	return OK
}

// note makes c what e says. It reports false, and does not copy anything, if that is
// beyond the limits.
func (w *work) note(t *Table, c *cell, e *Effect, op Op) bool {
	w.written += e.ValueLen()
	if !c.changed && c.found {
		w.replaced += c.was.value.len()
	}
	if !w.unbounded && max(w.written, w.replaced) > MaxTransaction {
		return false
	}
	if e.Kind == Remove {
		c.remove()
		return true
	}
	value := e.parts[0]
	switch {
	case e.parts[0].len() == 0 && e.parts[1].len() > 0:
		value = e.parts[1]
	case e.parts[1].len() > 0, op.Properties().Arithmetic: // the next step overwrites Result.digits
		e.arena = t.arena
		at := len(w.bytes)
		w.bytes = e.AppendValue(w.bytes)
		value = raw(w.bytes[at:len(w.bytes):len(w.bytes)])
	}
	w.overlay.put(c, e, value)
	return true
}

// fetchAll copies the values that Gets found, all to one piece of memory, and
// reports whether there was room.
func (t *Table) fetchAll(w *work, tx *Transaction, res *Result) bool {
	var to []byte
	for i := range w.steps {
		st := &w.steps[i]
		if !st.fetch {
			continue
		}
		if to == nil {
			if to = res.roomFor(w.read); to == nil {
				tx.Failed = i + 1
				return false
			}
		}
		at := len(to)
		to = t.arena.append(to, st.value)
		tx.Outcomes[i].Value = to[at:len(to):len(to)]
	}
	return true
}

// gather makes an effect for each key that is other than in the Table; and one for every other
// key, and for the transaction, if that is to be prepared.
func (w *work) gather(t *Table, tx *Transaction) {
	w.effects = w.effects[:0]
	if tx.Name != "" {
		w.effects = append(w.effects, Effect{Kind: Promise, Key: []byte(tx.Name), parts: [2]piece{raw(tx.digest)}})
	}
	if tx.Span != nil {
		w.effects = append(w.effects, tx.Span.Annotations...)
	}
	for i := range w.overlay.cells {
		c := &w.overlay.cells[i]
		if !c.other() {
			if tx.Name != "" && !(c.foreign && coordinated(tx.Name)) {
				w.effects = append(w.effects, Effect{Kind: Hold, Key: c.key})
			}
			continue
		}
		c.effect = len(w.effects)
		e := Effect{Kind: Remove, Key: c.key, Item: c.was.Item, arena: t.arena}
		if c.present {
			e.Kind, e.Item, e.FreshCAS, e.insert = Put, c.now.Item, c.fresh, c.insertion > 0
			e.parts[0] = c.now.value
			// An item without a CAS field gets none here, so that a full Table can still exchange it.
			fieldless := c.found && lacksCASField(*t.arena.marks(c.was.loc))
			e.spareCAS = t.reservesCAS(&e) && !fieldless
		}
		w.effects = append(w.effects, e)
	}
	for i := range w.decisions {
		e := &w.decisions[i].Effect
		w.effects = append(w.effects, Effect{Kind: Kind(e.Kind), Lock: e})
	}
	if tx.Name != "" {
		w.effects = appendOwners(w.effects, tx.Owner)
	}
}
