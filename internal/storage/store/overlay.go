package store

// The overlay of a transaction holds a cell for each of its keys: the item as the
// Table has it, and as the requests so far have left it.
type overlay struct {
	cells      []cell
	slots      []uint16 // finds cells by their hash: the number of one and 1, or 0
	insertions int      // so many so far: an item that is deleted again has had an ID, too
	fetched    byte     // keeps the compiler from leaving out what prefetch reads
}

type cell struct {
	key    []byte
	stripe int
	tag    uint32

	foreign bool // see Step

	found    bool // in the Table, and alive
	was      view // there
	present  bool // now
	now      view
	changed  bool
	borrowed bool // its value has been requested from the SSD

	fresh     bool     // its CAS token is the position that the transaction will get
	insertion int      // its ID is that which this insertion will get, or 0: it has one
	held      location // its entry in the index; see work.admit
	effect    int      // which one of the transaction, if it has one
	inPlace   bool     // the item can be written over
}

// newCAS stands for the CAS token that the log has not given yet. It is above all
// that it will ever give.
const newCAS = 1 << 48

// begin makes room for n keys.
func (o *overlay) begin(n int) {
	o.cells, o.insertions = o.cells[:0], 0
	size := 4
	for size < 2*n {
		size *= 2
	}
	o.slots = resized(o.slots, size)
	clear(o.slots)
}

func (o *overlay) clear() {
	clear(o.cells)
	o.cells = o.cells[:0]
}

// cell returns the number of the cell of key, and makes it if there is none.
func (o *overlay) cell(key []byte, stripe int, tag uint32) int {
	mask := len(o.slots) - 1
	i := (int(tag)*stripeCount + stripe) & mask
	for ; o.slots[i] != 0; i = (i + 1) & mask {
		n := int(o.slots[i]) - 1
		if c := &o.cells[n]; c.tag == tag && c.stripe == stripe && string(c.key) == string(key) {
			return n
		}
	}
	o.cells = append(o.cells, cell{key: key, stripe: stripe, tag: tag})
	o.slots[i] = uint16(len(o.cells))
	return len(o.cells) - 1
}

// load fills the cells from the Table, whose stripes are locked.
func (o *overlay) load(t *Table, now int64, floor uint64) {
	o.insertions = 0
	o.prefetch(t)
	for i := range o.cells {
		c := &o.cells[i]
		*c = cell{key: c.key, stripe: c.stripe, tag: c.tag, foreign: c.foreign}
		_, cur := t.stripes[c.stripe].findOrReclaim(t, c.key, c.tag, &c.was, now, floor)
		if c.found = cur != nil; c.found {
			c.present, c.now = true, c.was
		}
	}
}

// prefetch has the processor fetch what load will read. To find an item is to wait for memory
// twice, for the index and for the item; in loops as short as these the waits of all keys
// overlap.
func (o *overlay) prefetch(t *Table) {
	for i := range o.cells {
		c := &o.cells[i]
		if x := &t.stripes[c.stripe].index; x.count > 0 {
			o.fetched += byte(x.get(x.home(c.tag)))
		}
	}
	for i := range o.cells {
		c := &o.cells[i]
		if loc := t.stripes[c.stripe].index.first(c.tag); loc != 0 {
			p := t.arena.At(loc.page())
			o.fetched += p[loc.offset()] + p[min(loc.offset()+cacheLine, PageSize-1)]
		}
	}
}

// cacheLine is how many bytes a processor fetches at a time.
const cacheLine = 64

// stored returns the item as the Table has it, or nil.
func (c *cell) stored() *view {
	if !c.found {
		return nil
	}
	return &c.was
}

// current is the item as it is now, or nil. A request before may have made it expire.
func (c *cell) current(now int64) *view {
	if c.present && c.now.expired(now) {
		c.remove()
	}
	if !c.present {
		return nil
	}
	return &c.now
}

// put makes c what e says, whose value is given in one piece.
func (o *overlay) put(c *cell, e *Effect, value piece) {
	if e.insert {
		o.insertions++
		c.insertion = o.insertions
	}
	c.fresh = e.FreshCAS || e.same && c.fresh
	c.now = view{Item: e.Item, value: value, head: headSize(&e.Item, !c.fresh, len(c.key), value.len())}
	if c.fresh {
		c.now.CAS = newCAS
	}
	c.present, c.changed = true, true
}

func (c *cell) remove() {
	c.present, c.changed, c.fresh, c.insertion = false, true, false, 0
}

// other reports whether there is anything to do for the Table to be as c is.
func (c *cell) other() bool { return c.changed && (c.present || c.found) }
