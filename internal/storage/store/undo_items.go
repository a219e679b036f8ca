package store

import (
	"encoding/binary"

	"weensydb/internal/storage/undolog"
)

// A version in the undo log is an item as it is in memory (item.go), or absentVersion followed by a key.
// No item has a key of length 0.
var absentVersion [offKeyLen + 1]byte

// noteWrite prepares to undo the record at position, which is about to replace or remove cur. That is nil if the
// key is absent. The stripe is locked.
func (t *Table) noteWrite(position uint64, key []byte, cur *view) {
	if t.undo.Active() {
		t.addVersion(undolog.Mark{Position: position}, key, cur)
	}
}

// noteExpired is noteWrite for the removal of an expired item, which has no record.
func (t *Table) noteExpired(v *view) {
	if t.undo.Active() {
		t.addVersion(undolog.Mark{Clock: v.Expiry}, v.key, v)
	}
}

func (t *Table) addVersion(m undolog.Mark, key []byte, v *view) {
	if v == nil || v.position < t.floor.Load() {
		t.undo.AddVersion(m, absentVersion[:], key)
		return
	}
	item := blob{page: v.loc.page(), off: v.loc.offset(), n: v.size()}
	first := t.arena.part(&item)
	if item.n == 0 {
		t.undo.AddVersion(m, first)
		return
	}
	parts := append(make([][]byte, 0, 16), first)
	for item.n > 0 {
		parts = append(parts, t.arena.part(&item))
	}
	t.undo.AddVersion(m, parts...)
}

// restoreVersion makes a version the current one of its key.
func (t *Table) restoreVersion(version []byte) error {
	if version[offKeyLen] == 0 {
		t.discard(version[len(absentVersion):])
		return nil
	}
	put, position := parseVersion(version)
	t.discard(put.Key) // A write in place could keep a CAS field that the old item did not have.
	return t.replayItem(position, &put, beyondLimit)
}

// discard removes the item of a key, if there is one.
func (t *Table) discard(key []byte) {
	i, tag := t.place(key)
	s := &t.stripes[i]
	s.mu.Lock()
	defer s.unlock(t)
	if slot, found := s.find(t.arena, key, tag, &s.scanned); found {
		s.bury(t.arena, slot, &s.scanned)
	}
}

// parseVersion is view.decode and view.asPut for an item that was copied out of the arena.
func parseVersion(p []byte) (put Effect, position uint64) {
	marks, position := p[offMarks], uint48(p[offPosition:])
	item := Item{
		ID: uint48(p[offID:]), CAS: position, LastAccess: int64(binary.LittleEndian.Uint32(p[offAccess:])) * 1000,
		Stale: marks&isStale != 0, Won: marks&isWon != 0, Fetched: marks&isFetched != 0,
	}
	r := newReader(p[offRest:])
	if marks&hasFlags != 0 {
		item.Flags = binary.LittleEndian.Uint32(r.Bytes(4))
	}
	if marks&hasExpiry != 0 {
		item.Expiry = int64(uint48(r.Bytes(6)))
	}
	if marks&ownCAS != 0 {
		item.CAS = binary.LittleEndian.Uint64(r.Bytes(8))
	}
	put = Effect{Kind: Put, Item: item, FreshCAS: item.CAS == position, spareCAS: marks&ownCAS != 0}
	length := r.Uvarint()
	put.Key = r.Bytes(uint64(p[offKeyLen]))
	put.parts[0] = raw(r.Bytes(length))
	return put, position
}
