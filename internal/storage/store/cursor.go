package store

import (
	"cmp"
	"slices"
	"strings"
	"sync"

	"weensydb/internal/storage/keyset"
)

// The limits of a page.
const (
	PageItems = 256
	pageBytes = 64 << 10 // unless the Cursor sets another
)

// CopiedBytes is roughly the memory of a Copied without its key and value.
const CopiedBytes = 96

// Copied is a copy of an item with its key and value. Those of a page may share allocations.
type Copied struct {
	Item
	Key    string
	Value  []byte // nil if it is on the SSD
	Length int    // of the value, also with KeysOnly
	Place  uint32 // set only by NextUnordered
}

// A Cursor reads the keys with a prefix in byte order, page by page, with no lock held in between. Its place is only
// a pair of bounds, so it can continue in any Table. They never widen the prefix, so only that needs authorization.
type Cursor struct {
	Prefix        string
	After, Before string // The remaining keys are above After and, unless Before is empty, below that.
	Reverse       bool
	KeysOnly      bool // copy no values, and do not stop at held keys
	Limit         int  // of the items in a page, unless it is 0
	MaxBytes      int  // of the Sizes in a page of several items, unless it is 0

	Page     []Copied // what Next has found; it reuses the slice, but not the keys and values
	Position uint64   // the largest that Page rests on
	Done     bool     // no page follows

	// Held is the next key if a prepared transaction holds it. The Cursor advances when that has ended.
	Held string

	examined int
	place    uint32 // of NextUnordered
}

// Examined returns about how many keys the last call of Next has examined.
func (c *Cursor) Examined() int { return c.examined }

// Size returns roughly the memory of an item in c's page, even if its value has yet to be read from the SSD.
func (c *Cursor) Size(it *Copied) int { return c.size(len(it.Key), it.Length) }

func (c *Cursor) size(keyLen, valueLen int) int {
	if c.KeysOnly {
		valueLen = 0
	}
	return CopiedBytes + keyLen + valueLen
}

// Pass makes c continue with the key that follows key in its direction. It may also go back.
func (c *Cursor) Pass(key string) {
	c.Done = false
	if c.Reverse {
		c.Before = key
	} else {
		c.After = key
	}
}

// Passed returns the bound that Pass sets.
func (c *Cursor) Passed() string {
	if c.Reverse {
		return c.Before
	}
	return c.After
}

// Compare compares two keys in the direction of c.
func (c *Cursor) Compare(a, b string) int {
	if c.Reverse {
		a, b = b, a
	}
	return strings.Compare(a, b)
}

// Keep sorts Page, and cuts it to Limit and to so many bytes, but not below one item. It reports whether all items
// remain.
func (c *Cursor) Keep(bytes int) (all bool) {
	slices.SortFunc(c.Page, func(a, b Copied) int { return c.Compare(a.Key, b.Key) })
	for i := range c.Page {
		bytes -= c.Size(&c.Page[i])
		if i > 0 && (bytes < 0 || i == c.Limit) {
			c.Page = slices.Delete(c.Page, i, len(c.Page))
			return false
		}
	}
	return true
}

// Span returns the remaining keys.
func (c *Cursor) Span() keyset.Span {
	span := spanOf(c.Prefix)
	if c.After != "" && c.After >= span.Low {
		span.Low = c.After + "\x00"
	}
	if c.Before != "" {
		span.High = min(span.High, c.Before)
	}
	return span
}

// endOfKeys is above every key.
var endOfKeys = strings.Repeat("\xff", MaxKeyLen+1)

// spanOf returns the keys with a prefix.
func spanOf(prefix string) keyset.Span {
	for i := len(prefix) - 1; i >= 0; i-- {
		if prefix[i] != 0xff {
			return keyset.Span{Low: prefix, High: prefix[:i] + string([]byte{prefix[i] + 1})}
		}
	}
	return keyset.Span{Low: prefix, High: endOfKeys}
}

// minExamined stands for the fixed cost of a call of Next.
const minExamined = 16

var keyLists = sync.Pool{New: func() any { return new(keyset.Keys) }}

// Next copies the items of the next page, and reports false when there is none. A page may be short or empty: while
// the keys are not sorted, a call only takes a step towards that. Being copied is no access to an item.
func (t *Table) Next(c *Cursor, now int64) bool {
	c.Page, c.Position, c.Held, c.examined = c.Page[:0], 0, "", minExamined
	span := c.Span()
	c.Done = c.Done || span.Low >= span.High
	if c.Done {
		return false
	}
	t.flushWhenDue(t.clock.advance(now))
	n := PageItems
	if c.Limit > 0 {
		n = min(n, c.Limit)
	}
	keys := keyLists.Get().(*keyset.Keys)
	defer keyLists.Put(keys)
	found, ok := t.order.read(keys, span, n, c.Reverse)
	if !ok {
		if w := t.order.windowFor(c, span, keys); w == nil || t.fill(w, &c.examined) {
			found, ok = t.order.read(keys, span, n, c.Reverse)
		}
	}
	if ok {
		c.examined += len(keys.List)
		c.Position = max(found.removed, t.floor.Load())
		c.Done = t.copyPage(c, keys) && found.last
	}
	return true
}

// copyPage looks up keys, and moves c past them. It reports false if it has stopped early.
func (t *Table) copyPage(c *Cursor, keys *keyset.Keys) (all bool) {
	// The lookups form a pipeline, so that their waits for memory overlap each other and the copying.
	const itemsAhead, entriesAhead = 8, 16
	var probes [2 * entriesAhead]probe
	var values []byte
	var v view
	names, room := string(keys.Data), cmp.Or(c.MaxBytes, pageBytes)
	c.Page = slices.Grow(c.Page, len(keys.List))
	passed := 0
	for i := -entriesAhead; i < len(keys.List); i++ {
		if j := uint(i + entriesAhead); j < uint(len(keys.List)) {
			probes[j%uint(len(probes))].prefetchEntry(t, keys.Data[keys.List[j].Start:keys.List[j].End])
		}
		if j := uint(i + itemsAhead); j < uint(len(keys.List)) {
			probes[j%uint(len(probes))].prefetchItem(t.arena)
		}
		if i < 0 {
			continue
		}
		at, p := keys.List[i], &probes[i%len(probes)]
		key, name, s, tag := keys.Data[at.Start:at.End], names[at.Start:at.End], &t.stripes[p.stripe], p.tag
		s.mu.Lock()
		if t.listed(s, key, tag, c, &v) {
			n := v.value.len()
			room -= c.size(len(key), n)
			if room < 0 && len(c.Page) > 0 {
				s.mu.Unlock()
				break
			}
			c.Page = c.Page[:len(c.Page)+1]
			it := &c.Page[len(c.Page)-1]
			it.Item, it.Key, it.Value, it.Length = v.Item, name, nil, n // in place, as in decode
			if !c.KeysOnly && !v.value.blob.onSSD {
				if values == nil || n > cap(values) {
					values = make([]byte, 0, max(n, min(n*(len(keys.List)-i), sharedValues)))
				}
				it.Value = t.arena.appendBlob(values[:0:n], v.value.blob)
				values = values[n:n]
			}
		}
		s.mu.Unlock()
		if c.Held != "" {
			break
		}
		passed++
	}
	if passed > 0 {
		at := keys.List[passed-1]
		c.Pass(names[at.Start:at.End])
	}
	return passed == len(keys.List)
}

// sharedValues is how many bytes of values may share an allocation, which any of them then keeps alive.
const sharedValues = 4 << 10

// listed decodes the item of a key into v, and reports whether it belongs in c's page. The stripe is locked.
func (t *Table) listed(s *stripe, key []byte, tag uint32, c *Cursor, v *view) bool {
	if _, found := s.find(t.arena, key, tag, v); found && t.access.Load().owns(key) {
		if !c.KeysOnly && s.holder(key) != nil {
			c.Held = string(key)
		} else if v.position >= t.floor.Load() && !t.clock.expires(v, t.clock.now()) && t.resolve(v) {
			c.Position = max(c.Position, t.hitPosition(s, v))
			return true
		}
	}
	c.Position = max(c.Position, s.newest, t.floor.Load())
	return false
}
