package store

import (
	"math"

	"weensydb/internal/storage/arena"
)

// Track sets the function that is told of each key that a record changes, or removes it with nil. A
// nil key means that any item may have changed. f runs under the Table's locks, as for Observe.
func (s Shard) Track(f func(key []byte)) {
	s.t.appendMu.Lock()
	defer s.t.appendMu.Unlock()
	s.t.tracker = f
}

// track is called with appendMu held.
func (t *Table) track(effects []Effect) {
	for i := range effects {
		if e := &effects[i]; e.changesItem() {
			t.tracker(e.Key)
		} else if e.Kind == FlushIt {
			t.tracker(nil)
		}
	}
}

// Keys visits some items from a Cursor's place on, and returns the place after them. It includes
// unowned and expired items, and passes the memory of each. visit runs under a lock, as for Scan.
func (s Shard) Keys(place uint32, visit func(key []byte, size int)) (next uint32) {
	t, first := s.t, place&(1<<tagBits-1)
	st := &t.stripes[place>>tagBits]
	st.mu.Lock()
	defer st.mu.Unlock()
	// The locations come first, so that the cache misses of the items overlap.
	found, last := make([]location, 0, PageItems+8), uint32(math.MaxUint32)
	next = place - first + 1<<tagBits
	for slot := st.index.start(first); slot < st.index.slots() && len(found) < st.index.count; slot++ {
		if e := st.index.get(slot); e != 0 && e.tag() >= first {
			if len(found) >= PageItems && e.tag() != last {
				next = place - first + e.tag()
				break
			}
			found, last = append(found, e.location()), e.tag()
		}
	}
	t.preloadKeys(found)
	floor, v := t.floor.Load(), &st.scanned
	for _, loc := range found {
		if v.decode(t.arena, loc); v.position >= floor {
			visit(v.key, v.size())
		}
	}
	return next
}

// preloadKeys is preload for items.
//
//go:noinline
func (t *Table) preloadKeys(items []location) (sum byte) {
	for _, loc := range items {
		p := t.arena.At(loc.page())
		sum += p[loc.offset()] + p[min(loc.offset()+cacheLine/2, PageSize-1)]
	}
	return sum
}

// Export appends the present state of a key to a block, in the format of AppendItem: a Put with the
// item's ID and CAS token, or a Remove. It ignores the Access and promises.
func (s Shard) Export(block, key []byte) []byte {
	t := s.t
	if snap := t.snapshot.Load(); snap != nil {
		snap.exported.Store(true)
	}
	i, tag := t.place(key)
	st := &t.stripes[i]
	st.mu.Lock()
	defer st.unlock(t)
	_, v := st.findOrReclaim(t, key, tag, &st.scanned, t.clock.now(), t.floor.Load())
	if v == nil {
		return s.AppendRemoval(block, key)
	}
	return AppendItem(block, 0, &Record{Effects: []Effect{{Kind: Put, Key: v.key, Item: v.Item, arena: t.arena, parts: [2]piece{v.value}}}})
}

// AppendRemoval appends to a block that a key is absent.
func (Shard) AppendRemoval(block, key []byte) []byte {
	return AppendItem(block, 0, &Record{Effects: []Effect{{Kind: Remove, Key: key}}})
}

// Import logs and applies each item of a block as a record, and returns the part that it has
// not done, with the reason. An item that is malformed, or that accepts rejects, ends it with Denied.
// The record is Silent unless the Shard owns the key. An item with FreshCAS and position 0 gets a new CAS token.
func (s Shard) Import(block []byte, accepts func(key []byte) bool) (rest []byte, status Status) {
	t, res := s.t, new(Result)
	res.effects[0].Kind = Silent
	for items, e := newReader(block), &res.effects[1]; items.More(); block = items.Rest {
		position := items.Uvarint()
		r := newReader(items.Bytes(items.Uvarint()))
		r.Uvarint()
		if r.read(e, t.clock.now()); !r.Bad && e.Kind == Note {
			if status := s.importNote(e); status != OK {
				return block, status
			}
			continue
		}
		if r.Bad || e.Kind > Remove || e.ValueLen() > t.maxItemSize || !accepts(e.Key) {
			return block, Denied
		}
		if e.FreshCAS && position != 0 { // an item of a snapshot
			e.FreshCAS, e.Item.CAS = false, position
		}
		for try := 0; ; try++ {
			short := t.tryImport(res)
			if short == 0 {
				break
			}
			if _, status := t.findRoom(short, try, res); status != OK {
				return block, status
			}
		}
		if res.Status != OK {
			return block, res.Status
		}
	}
	return nil, OK
}

// tryImport is tryOne for the effects of res, which are already decided.
func (t *Table) tryImport(res *Result) (short int) {
	e, cur := &res.effects[1], &res.view
	i, tag := t.place(e.Key)
	s := &t.stripes[i]
	s.mu.Lock()
	defer s.unlock(t)
	floor := t.instant(res)
	slot, found := s.find(t.arena, e.Key, tag, cur)
	if !found {
		if cur = nil; e.Kind == Remove {
			return 0
		}
	}
	if !t.snapshot.Load().ready(s, tag, cur) {
		return res.wait(s.newest, floor)
	}
	if short := t.admit(s, tag, cur, e, arena.Adding); short > 0 {
		return short
	}
	room, ok := t.reserve(res, t.importedEffects(res), 0)
	if !ok {
		return 0
	}
	if e.Kind == Put {
		t.order.add(e.Key)
	}
	position, saver, ok := t.append(res, room, floor)
	if !ok {
		res.Status = LogBusy // a flush came in between; the caller repeats the import, as for a busy log
		return 0
	}
	saver.save(t, s, tag, cur)
	t.noteWrite(position, e.Key, cur)
	t.apply(s, slot, tag, cur, e, position)
	return 0
}
