package store

import (
	"cmp"
	"maps"
	"slices"

	"weensydb/internal/storage/recordkind"
)

// A note is a record about a prepared transaction, and its position.
type note struct {
	position uint64
	record   Record
}

// oldestFirst returns the open transactions in the order of their positions. The caller holds m.mu.
func (m *lockManager) oldestFirst() []*Prepared {
	byPosition := func(a, b *Prepared) int { return cmp.Compare(a.Position, b.Position) }
	return slices.SortedFunc(maps.Values(m.ledger.open), byPosition)
}

// endings gives the outcomes of transactions that have ended.
func (s *Sink) endings(ended []*ending) {
	for _, e := range ended {
		s.Await()
		s.Item(e.position, &Record{Effects: appendOwners([]Effect{{Kind: e.kind(), Key: []byte(e.name)}}, e.owner)})
	}
}

// concernsPrepared reports whether an effect makes its record one about a prepared transaction.
func (e *Effect) concernsPrepared() bool {
	return recordkind.Table[e.Kind].Subject == recordkind.Transaction
}

// restorePrepared keeps a note until Resume, when all items are there.
func (m *lockManager) restorePrepared(position uint64, record []byte) error {
	r, err := ParseRecord(slices.Clone(record))
	if err != nil {
		return err
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	m.notes = append(m.notes, note{position, r})
	return nil
}

// resumePrepared replays the notes of a snapshot in the order of their positions.
func (t *Table) resumePrepared(notes []note) error {
	slices.SortFunc(notes, func(a, b note) int { return cmp.Compare(a.position, b.position) })
	for i := range notes {
		if err := t.replayPrepared(notes[i].position, &notes[i].record, withinLimit); err != nil {
			return err
		}
		notes[i] = note{} // the transaction has its own copy
	}
	return nil
}

// replayPrepared makes true again what a record says of a prepared transaction.
func (t *Table) replayPrepared(position uint64, r *Record, b bound) error {
	if !t.locks.enabled() {
		return ErrRecord
	}
	first := &r.Effects[0]
	if first.Kind == Promise {
		p := newPrepared(position, r.Now, r.Effects)
		t.withKeysLocked(p, func() { t.hold(p) })
		return t.fitHeld(b)
	}
	t.locks.mu.Lock()
	p := t.locks.prepared(string(first.Key))
	if p == nil {
		t.locks.remember(position, r.Effects)
	}
	t.locks.mu.Unlock()
	if p == nil {
		return nil
	}
	t.awaitSaved(func(n *snapshot, room func() bool) bool { return n.savePrepared(p, room) })
	if first.Kind == Committed {
		for _, e := range p.effects {
			if !e.changesItem() && e.Kind != removedMessage {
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

// withKeysLocked calls f with locks.mu and the stripes of p's keys locked.
func (t *Table) withKeysLocked(p *Prepared, f func()) {
	w := works.Get().(*work)
	defer w.free()
	w.placeKeys(t, p)
	w.lock(t)
	defer w.unlock(t)
	f()
}
