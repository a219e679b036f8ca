package store

import (
	"cmp"
	"maps"
	"slices"
)

// A note is a record about a prepared transaction, and its position.
type note struct {
	position uint64
	record   Record
}

// oldestFirst returns the open transactions in the order of their positions.
func (l *ledger) oldestFirst() []*Prepared {
	return slices.SortedFunc(maps.Values(l.open), func(a, b *Prepared) int { return cmp.Compare(a.Position, b.Position) })
}

// endings gives the outcomes of transactions that have ended.
func (s *Sink) endings(ended []*ending) {
	for _, e := range ended {
		s.Await()
		s.Item(e.position, &Record{Effects: appendOwners([]Effect{{Kind: e.kind(), Key: []byte(e.name)}}, e.owner)})
	}
}

// isNote reports whether an effect makes its record one about a prepared transaction.
func (e *Effect) isNote() bool { return e.Kind == Promise || e.Kind == Committed || e.Kind == Aborted }

// restoreNote keeps a note until Resume, when all items are there.
func (t *Table) restoreNote(position uint64, record []byte) error {
	r, err := ParseRecord(slices.Clone(record))
	if err != nil {
		return err
	}
	t.locksMu.Lock()
	defer t.locksMu.Unlock()
	t.notes = append(t.notes, note{position, r})
	return nil
}

// resumeNotes makes true what the notes of a snapshot say.
func (t *Table) resumeNotes() error {
	slices.SortFunc(t.notes, func(a, b note) int { return cmp.Compare(a.position, b.position) })
	for i := range t.notes {
		if err := t.replayNote(t.notes[i].position, &t.notes[i].record, withinLimit); err != nil {
			return err
		}
		t.notes[i] = note{} // the transaction has its own copy
	}
	t.notes = nil
	return nil
}

// replayNote makes true again what a record says of a prepared transaction.
func (t *Table) replayNote(position uint64, r *Record, b bound) error {
	if t.locks == nil {
		return ErrRecord
	}
	first := &r.Effects[0]
	if first.Kind == Promise {
		p := newPrepared(position, r.Now, r.Effects)
		t.withKeysLocked(p, func() { t.hold(p) })
		return t.fitHeld(b)
	}
	t.locksMu.Lock()
	p := t.ledger.open[string(first.Key)]
	if p == nil {
		t.ledger.remember(position, r.Effects)
		t.chargeLocks()
	}
	t.locksMu.Unlock()
	if p == nil {
		return nil
	}
	t.awaitSaved(func(n *snapshot, room func() bool) bool { return n.savePrepared(p, room) })
	if first.Kind == Committed {
		for _, e := range p.effects {
			if e.Kind != Put && e.Kind != Remove && e.Kind != removedMessage {
				continue
			}
			e.settle(p, t.floor.Load())
			if err := t.replay(position, &e, b); err != nil {
				return err
			}
		}
	}
	var waiting []func()
	t.withKeysLocked(p, func() {
		if p.pledge != (Reservation{}) { // from a term in which this Table led
			t.withdraw(p.pledge)
		}
		waiting = t.release(p, position, r.Effects, 0)
	})
	callAll(waiting)
	return nil
}

// withKeysLocked calls f with locksMu and the stripes of p's keys locked.
func (t *Table) withKeysLocked(p *Prepared, f func()) {
	w := works.Get().(*work)
	defer w.free()
	w.placeKeys(t, p)
	w.lock(t)
	defer w.unlock(t)
	f()
}

// pledgeAgain takes the room for the records that will end the transactions, as prepare did. If
// the log has none they take it when they end.
func (t *Table) pledgeAgain() {
	for _, p := range t.ledger.oldestFirst() {
		if p.pledge == (Reservation{}) { // it has one if this is not the first Restart
			p.pledge, _ = t.pledge(p.Name, &Result{})
		}
	}
}
