package replay

import (
	"bytes"
	"context"
	"fmt"

	"weensydb/internal/archive"
	"weensydb/internal/base/slot"
	"weensydb/internal/cluster/shard"
	"weensydb/internal/storage/recordkind"
	"weensydb/internal/storage/store"
)

// A state is a database at one moment: a base, and the records that have been applied to it.
type state struct {
	prefix   []byte
	entries  *spool // the items and messages
	slots    slots
	promises map[promiseID]*promise // that are open

	// observe, if set, gets the flushes and the changes of items, and entries stays empty.
	observe func(*record, *store.Effect) error

	position uint64 // the highest that was applied
	ids      uint64 // no item has had a higher one
	flushDue int64
	touched  bool // a store.Retime was applied
	delayed  bool // a message has had a delay

	// A shard's clock is the highest time of its records since its last reset.
	clocks [maxShards]int64

	// These are buffers.
	key, value    []byte
	entry, suffix record
}

func expired(expiry, now int64) bool { return expiry != store.Never && expiry <= now }

func newState(prefix string, r *Resources) *state {
	return &state{prefix: []byte(prefix), entries: r.newSpool(), promises: map[promiseID]*promise{}}
}

func (s *state) close() { s.entries.close() }

// load adds a record of a snapshot.
func (s *state) load(r *record) error {
	switch e := &r.Effects[0]; e.Kind {
	case store.Put:
		return s.change(r, e)
	case sent, enqueued:
		return s.changeMessage(r, e.Lock)
	case store.Promise:
		return s.promise(r)
	default:
		return recordkind.Skip(recordkind.Archive, e.Kind)
	}
}

// resume completes the snapshot.
func (s *state) resume(image store.Image, ids uint64) {
	s.position = image.Position
	s.ids = max(s.ids, ids)
	s.flushDue = image.FlushDue
	s.slots.floor = image.Floor
}

// apply applies the next record of the log. It does not keep r.
func (s *state) apply(r *record) error {
	s.position = r.position
	s.clocks[r.shard] = max(s.clocks[r.shard], r.Now)
	switch first := &r.Effects[0]; first.Kind {
	case store.Silent:
		return nil
	case store.Promise:
		return s.promise(r)
	case store.Committed, store.Aborted:
		return s.settle(r)
	case store.ClockReset:
		s.clocks[r.shard] = r.Now
		s.slots.resets = append(s.slots.resets, reset{
			position: r.position, from: first.Item.Expiry, shard: r.shard,
			catalog: s.slots.catalog, promised: s.promisedWrites(r.shard),
		})
		return nil
	}
	return s.perform(r, r.position)
}

// perform applies the effects of r, at the position of r itself or of the record that commits it.
func (s *state) perform(r *record, at uint64) error {
	catalog, err := r.catalog()
	if err != nil {
		return err
	}
	if catalog != nil && r.shard == 0 {
		s.install(catalog, at)
	}
	for i := range r.Effects {
		switch e := &r.Effects[i]; e.Kind {
		case store.Put, store.Remove, store.Retime:
			err = s.change(r, e)
		case sent, enqueued, deferred, returned, removed:
			err = s.changeMessage(r, e.Lock)
		case taken:
			err = s.endDelay(r, e.Lock)
		case store.Annotate:
			err = s.decide(e, at)
		case store.FlushAt:
			s.flushDue = e.Item.Expiry
		case store.FlushIt:
			s.flush(r, catalog != nil)
			if s.observe != nil && (catalog == nil || r.shard == 0) {
				err = s.observe(r, e)
			}
		default:
			err = recordkind.Skip(recordkind.Archive, e.Kind)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// install applies a catalog of shard 0.
func (s *state) install(next *shard.Catalog, position uint64) {
	for _, added := range next.Shards {
		if s.slots.catalog != nil && !s.slots.exists(added.ID) {
			s.clocks[added.ID] = 0 // a removed shard may have had the ID
		}
	}
	s.slots.install(next, position)
}

// flush applies a FlushIt. With shards, each logs an immediate flush together with a catalog, and takes no
// write between shard 0's record and its own.
func (s *state) flush(r *record, installs bool) {
	s.flushDue = 0
	switch {
	case !installs:
		s.slots.delayed[r.shard] = r.position
	case r.shard == 0:
		s.slots.floor = r.position
	}
}

// pendingFlush returns the time of the delayed flush, or 0.
func (s *state) pendingFlush() int64 {
	if s.slots.catalog != nil {
		return s.slots.catalog.FlushDue
	}
	return s.flushDue
}

// In the spool, a key is one of these bytes and then the key of an item or the number of a message. A value
// is a block with one item, as in a backup. Its suffix is the latest Retime, Deferred or Returned, in the same form.
const (
	itemSpace = iota
	messageSpace
)

// change stores, touches or removes an item.
func (s *state) change(r *record, e *store.Effect) error {
	s.ids = max(s.ids, e.Item.ID)
	s.key = append(append(s.key[:0], itemSpace), e.Key...)
	if !bytes.HasPrefix(e.Key, s.prefix) {
		return nil
	}
	if s.observe != nil {
		return s.observe(r, e)
	}
	s.value = s.value[:0]
	if e.Kind != store.Remove {
		s.value = r.appendItem(s.value, e)
	}
	if e.Kind == store.Retime {
		s.touched = true
		return s.entries.amend(s.key, s.value)
	}
	return s.entries.set(s.key, s.value)
}

// checkTouches returns the error that drain would return for a touch without its item.
func (s *state) checkTouches(ctx context.Context, progress func(done int)) error {
	if !s.touched {
		return nil
	}
	return s.entries.each(ctx, progress, func(value []byte) error {
		_, err := s.parseEntry(value)
		return err
	})
}

// drain visits the messages, and the items that no record has removed, and closes s. The shard of each record
// is its owner. A record is valid only during the call.
func (s *state) drain(ctx context.Context, progress func(done int), visit func(*record) error) error {
	defer s.close()
	return s.entries.each(ctx, progress, func(value []byte) error {
		r, err := s.parseEntry(value)
		if r == nil || err != nil {
			return err
		}
		e := &r.Effects[0]
		if e.Kind != store.Put {
			return visit(r)
		}
		i := slot.Of(e.Key)
		if s.slots.flushed(i, r.position) || s.slots.lostInReset(i, r.position, e.Item.Expiry) {
			return nil
		}
		r.shard = s.slots.owner(i)
		return visit(r)
	})
}

// parseEntry returns the item or the message of a value in the spool. It is nil for a change of an absent message.
// It is valid until the next call.
func (s *state) parseEntry(value []byte) (entry *record, err error) {
	err = store.Items(value, func(position uint64, data []byte) error {
		r := &s.suffix
		if entry == nil {
			r = &s.entry
		}
		err := r.parse(archive.Record{Position: position, Data: data})
		switch {
		case err != nil:
			return err
		case r.Effects[0].Kind == deferred, r.Effects[0].Kind == returned:
			if entry != nil {
				entry.setDelay(r.Effects[0].Lock)
			}
		case r.Effects[0].Kind != store.Retime:
			entry = r
		case entry == nil:
			return fmt.Errorf("%w: the touch at position %d has no item", ErrInconsistent, r.position)
		default:
			entry.retime(r)
		}
		return nil
	})
	return entry, err
}

// clock returns the highest clock of the present shards.
func (s *state) clock() (highest int64) {
	for id, clock := range s.clocks {
		if s.slots.exists(id) {
			highest = max(highest, clock)
		}
	}
	return highest
}
