package replay

import (
	"context"
	"encoding/binary"

	"weensydb/internal/storage/lock"
	"weensydb/internal/storage/store"
)

// The kinds of effects on messages.
const (
	sent     = store.Kind(lock.Sent)
	enqueued = store.Kind(lock.Enqueued)
	taken    = store.Kind(lock.Taken)
	deferred = store.Kind(lock.Deferred)
	returned = store.Kind(lock.Returned)
	removed  = store.Kind(lock.Removed)
)

// changeMessage stores or removes a message, or begins or ends its delay.
func (s *state) changeMessage(r *record, e *lock.Effect) error {
	if len(s.prefix) > 0 || s.observe != nil { // Either selects only items.
		return nil
	}
	s.delayed = s.delayed || e.Until != 0
	number, change := e.Number, s.entries.amend
	if e.Kind == lock.Sent || e.Kind == lock.Enqueued {
		number, change = e.MessageNumber(r.position), s.entries.set
		e = newMessage(e, e)
	}
	s.key = binary.AppendUvarint(append(s.key[:0], messageSpace), number)
	if e.Kind == lock.Removed {
		return s.entries.set(s.key, nil)
	}
	s.value = store.AppendItem(s.value[:0], number, &store.Record{Now: r.Now, Effects: lockEffects(e)})
	return change(s.key, s.value)
}

// endDelay applies a Taken, which may name a delayed message.
func (s *state) endDelay(r *record, e *lock.Effect) error {
	if !s.delayed {
		return nil
	}
	return s.changeMessage(r, &lock.Effect{Kind: lock.Returned, Names: e.Names, Number: e.Number})
}

// newMessage returns the effect that restores a message with the delay of another effect. It has no request ID,
// place or count, and is a Sent if possible, which every release reads.
func newMessage(message, delay *lock.Effect) *lock.Effect {
	e := &lock.Effect{Kind: lock.Sent, Names: message.Names, Body: message.Body}
	if delay.Until != 0 {
		e.Kind, e.Until, e.TTL = lock.Enqueued, delay.Until, delay.TTL
	}
	return e
}

func lockEffects(e *lock.Effect) []store.Effect {
	return []store.Effect{{Kind: store.Kind(e.Kind), Lock: e}}
}

// setDelay applies a Deferred or a Returned to the record of a message. The age of a message that was
// delayed counts from the end of its delay.
func (r *record) setDelay(change *lock.Effect) {
	message := r.Effects[0].Lock
	if message.Until != 0 {
		r.Now = min(message.Until, change.Time)
	}
	r.Effects = lockEffects(newMessage(message, change))
	r.encoded = nil
}

// hasDelayed reports whether drain would visit a delayed message.
func (s *state) hasDelayed(ctx context.Context, progress func(done int)) (found bool, err error) {
	if !s.delayed {
		return false, nil
	}
	err = s.entries.each(ctx, progress, func(value []byte) error {
		r, err := s.parseEntry(value)
		found = found || r != nil && r.Effects[0].Kind == enqueued
		return err
	})
	return found, err
}
