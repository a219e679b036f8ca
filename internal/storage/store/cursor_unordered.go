package store

import (
	"cmp"
	"slices"
)

// This file serves the listings of nodes that run 0.7.0, during an upgrade.

// Place returns how far NextUnordered has come, from 0 to EndPlace.
func (c *Cursor) Place() uint32 { return c.place }

// Seek moves c to a place of at most EndPlace, in a Table with the same Order.
func (c *Cursor) Seek(place uint32) { c.place = place }

// NextUnordered is Next in the order of places, and then of keys. It reads only c's Prefix and KeysOnly.
func (t *Table) NextUnordered(c *Cursor, now int64) bool {
	c.Page, c.Position, c.Held = nil, 0, ""
	if c.place == EndPlace {
		return false
	}
	t.flushWhenDue(t.clock.advance(now))
	s := &t.stripes[c.place/placesPerStripe]
	s.mu.Lock()
	defer s.mu.Unlock()
	size := 0
	c.place = s.walk(t, c.place, spanOf(c.Prefix), PageItems, func(key []byte, place uint32) int {
		var v view
		listed := t.listed(s, key, place%placesPerStripe, c, &v)
		if c.Held != "" {
			c.Page = slices.DeleteFunc(c.Page, func(it Copied) bool { return it.Place == place })
			return stopHere
		}
		if !listed {
			return 0
		}
		it := Copied{Item: v.Item, Key: string(key), Length: v.value.len(), Place: place}
		if !c.KeysOnly {
			it.Value = t.arena.append(make([]byte, 0, it.Length), v.value)
		}
		c.Page = append(c.Page, it)
		size += c.Size(&it)
		return size / pageBytes * PageItems
	})
	c.Position = max(c.Position, s.newest, t.floor.Load())
	slices.SortFunc(c.Page, func(a, b Copied) int {
		return cmp.Or(cmp.Compare(a.Place, b.Place), cmp.Compare(a.Key, b.Key))
	})
	return true
}
