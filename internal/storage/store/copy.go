package store

import (
	"cmp"
	"slices"
)

// How much Next does at most under a stripe's lock: the page ends after so many
// items looked at or so many bytes copied, the last item excepted.
const (
	PageItems = 256
	pageBytes = 64 << 10
)

// Copied is a copy of an item with its key and value.
type Copied struct {
	Item
	Key    string
	Value  []byte // nil if it is on the SSD
	Length int    // of the value, also with KeysOnly
	Place  uint32 // see Cursor.Place
	tag    uint32
}

// A Cursor goes through a Table page by page, with no lock held in between. It
// goes by stripe, then by tag, then by key, all of which belong to the key: the
// order does not change with what is stored or how much, and an item that is
// there all the time is seen once.
type Cursor struct {
	Prefix   string   // of the keys that are wanted
	KeysOnly bool     // copy no values, and do not stop at held keys
	Page     []Copied // what Next found; it is the caller's
	Position uint64   // the largest that Page rests on

	// Holder is who holds the next key, or nil: the next page has something when that has
	// ended; see Await.
	Holder *Prepared

	stripe int // where to go on
	tag    uint32
}

// Next copies the items of the next page, and reports false when there is none.
// A page may be empty. Being copied is no access to an item.
func (t *Table) Next(c *Cursor, now int64) bool {
	c.Page, c.Position, c.Holder = nil, 0, nil
	if c.stripe == stripeCount {
		return false
	}
	t.clock.advance(now)
	t.copyPage(c)
	slices.SortFunc(c.Page, func(a, b Copied) int {
		return cmp.Or(cmp.Compare(a.tag, b.tag), cmp.Compare(a.Key, b.Key))
	})
	return true
}

// copyPage looks at a part of a stripe. It stops between two tags, lest it leave
// out an item that shares its tag with the last.
func (t *Table) copyPage(c *Cursor) {
	s := &t.stripes[c.stripe]
	s.mu.Lock()
	defer s.mu.Unlock()
	now := t.clock.now() // not the caller's: time may have gone on while this waited
	t.flushWhenDue(now)
	floor := t.floor.Load()
	c.Position = max(s.newest, floor)
	looked, copied := 0, 0
	last := c.tag
	var v view
	for e, examined := range s.candidates(t.arena, c.tag, c.Prefix) {
		if e.tag() != last && (looked >= PageItems || copied >= pageBytes) {
			c.tag = e.tag()
			return
		}
		last = e.tag()
		looked += examined
		v.decode(t.arena, e.location())
		if !v.hasPrefix(c.Prefix) || !t.access.Load().owns(v.key) {
			continue
		}
		if holder := s.holder(v.key); holder != nil && !c.KeysOnly {
			c.Holder, c.tag = holder, last
			c.Page = slices.DeleteFunc(c.Page, func(it Copied) bool { return it.tag == last })
			return
		}
		if v.position >= floor && !t.clock.expires(&v, now) && t.resolve(&v) {
			var value []byte
			if !c.KeysOnly {
				if copied += v.value.len(); !v.value.blob.onSSD {
					value = t.arena.append(make([]byte, 0, v.value.len()), v.value)
				}
			}
			c.Page = append(c.Page, Copied{v.Item, string(v.key), value, v.value.len(), uint32(c.stripe)<<tagBits | last, last})
			copied += len(v.key)
		}
	}
	c.stripe, c.tag = c.stripe+1, 0
}

// start is the home of a tag, or the end if the index is empty.
func (x *index) start(tag uint32) int {
	if x.count == 0 {
		return x.slots()
	}
	return x.home(tag)
}

func (v *view) hasPrefix(prefix string) bool {
	return len(v.key) >= len(prefix) && string(v.key[:len(prefix)]) == prefix
}
