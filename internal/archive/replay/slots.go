package replay

import (
	"weensydb/internal/base/slot"
	"weensydb/internal/cluster/shard"
)

// maxShards exceeds the ID of any shard in a segment.
const maxShards = 256

// slots tracks the owners of the slots, and the records that remove items without naming them.
type slots struct {
	catalog *shard.Catalog // of shard 0; nil without shards, and between a base and the next catalog

	floor  uint64             // an item with a lower position is flushed
	floors [slot.Count]uint64 // likewise, for each slot

	// delayed has the position of each shard's delayed flush since the last catalog. The flush empties the slots
	// that the shard owns in the next catalog, because the target of a move has the items before it owns them,
	// and a source no longer serves them.
	delayed [maxShards]uint64

	resets []reset
}

// A reset removes the items that had expired by a shard's clock before that was set back.
type reset struct {
	position uint64
	from     int64
	shard    int
	catalog  *shard.Catalog   // at that position; nil as in slots
	promised map[writeID]bool // the shard had not stored these yet
}

// A writeID identifies a record's items in one slot. A position alone does not, because shards share positions.
type writeID struct {
	slot     int
	position uint64
}

func ownerIn(c *shard.Catalog, slot int) int {
	if c == nil {
		return 0
	}
	return int(c.Owners[slot])
}

func (s *slots) owner(slot int) int { return ownerIn(s.catalog, slot) }

// exists reports whether the database has a shard.
func (s *slots) exists(id int) bool {
	if s.catalog == nil {
		return id == 0
	}
	return s.catalog.Find(id) != nil
}

// mayMoveOrFlush reports whether the next catalog of shard 0 may move slots, flush or change a delayed flush. One that
// only ends a backup or a failed attempt does not, and a shard that has crashed can log its hold long after that.
func (s *slots) mayMoveOrFlush(next *shard.Catalog) bool {
	last := s.catalog
	return last == nil || next.Owners != last.Owners || next.Flushes != last.Flushes || next.FlushDue != last.FlushDue
}

// install applies a catalog of shard 0.
func (s *slots) install(next *shard.Catalog, position uint64) {
	for i, owner := range next.Owners {
		s.floors[i] = max(s.floors[i], s.delayed[owner])
		moved := s.catalog != nil && s.catalog.Owners[i] != owner
		if moved && next.Find(s.owner(i)) == nil { // the owner was abandoned with its items
			s.floors[i] = position
		}
	}
	clear(s.delayed[:])
	s.learnOwners(next)
	s.catalog = next
}

// learnOwners takes the owners of a base from the first catalog after it, and ignores later ones.
func (s *slots) learnOwners(first *shard.Catalog) {
	if s.catalog != nil {
		return
	}
	s.catalog = first
	for i := range s.resets {
		s.resets[i].catalog = first
	}
}

// flushed reports whether a flush has removed an item. The position of an item is that of its promise if it
// has one, so a flush also removes what was prepared earlier and committed later.
func (s *slots) flushed(slot int, position uint64) bool {
	return position < max(s.floor, s.floors[slot], s.delayed[s.owner(slot)])
}

// lostInReset reports whether a reset has removed an item. Its position is as in flushed.
func (s *slots) lostInReset(slot int, position uint64, expiry int64) bool {
	for _, r := range s.resets {
		stored := position < r.position && !r.promised[writeID{slot, position}]
		if stored && expired(expiry, r.from) && ownerIn(r.catalog, slot) == r.shard {
			return true
		}
	}
	return false
}
