package store

import "encoding/binary"

// Pinned is a value where it lies in memory, so that a large one can be sent without a copy.
// It stays as it is until Unpin, whatever becomes of its item. Pages that outlive their item
// are called retained; see Arena.ChargeRetained.
type Pinned struct {
	Parts [][]byte // the value, in pieces

	table  *Table
	stripe *stripe
	pages  []pageID // that of each part
}

// The pins of a page, at pagePins, are those who send from it. Its stripe's lock guards them.
// The highest bit says that the log has given the page back: the last pin gives it to the arena.
const givenBack = 1 << 15

func (a *Arena) pinsOf(id pageID) uint16 {
	return binary.LittleEndian.Uint16(a.At(id)[pagePins:])
}
func (a *Arena) setPins(id pageID, n uint16) {
	binary.LittleEndian.PutUint16(a.At(id)[pagePins:], n)
}

// maxPins is the maximum number of pins on the first page of a value. Its last page may be the
// first of another value, and the sum must stay below givenBack.
const maxPins = givenBack/2 - 1

// streams reports whether the value of cur, which is longer than a page, is to be pinned for
// Result.Stream.
func (t *Table) streams(cur *view, req *Request, res *Result) bool {
	if req.NoValue || res.Stream == nil || cur.value.blob.onSSD {
		return false
	}
	b := cur.value.blob
	t.arena.part(&b)
	return t.arena.pinsOf(b.page) < maxPins && res.Stream(cur.value.len())
}

// pin pins the value b, which is longer than a page, in the stripe s, which is locked.
func (p *Pinned) pin(t *Table, s *stripe, b blob) {
	p.table, p.stripe = t, s
	for b.n > 0 {
		p.Parts = append(p.Parts, t.arena.part(&b))
		p.pages = append(p.pages, b.page)
		t.arena.setPins(b.page, t.arena.pinsOf(b.page)+1)
	}
}

// Unpin lets go of the value, if there is one. No stripe may be locked.
func (p *Pinned) Unpin() {
	if p.table == nil {
		return
	}
	p.stripe.mu.Lock()
	defer p.stripe.unlock(p.table)
	a := p.table.arena
	for _, id := range p.pages {
		pins := a.pinsOf(id) - 1
		a.setPins(id, pins)
		if pins == givenBack {
			a.FreeRetained(id)
		}
	}
	p.Parts, p.pages, p.table = p.Parts[:0], p.pages[:0], nil
}

// pinned reports whether somebody has pinned the value b, or something else in its first page:
// then it must not be written over.
func (a *Arena) pinned(b blob) bool {
	if b.n <= PageSize {
		return false
	}
	a.part(&b)
	return a.pinsOf(b.page) > 0
}

// giveBack gives back a page of a log: now, or when it is not pinned any more.
func (a *Arena) giveBack(id pageID) {
	if pins := a.pinsOf(id); pins > 0 {
		a.setPins(id, pins|givenBack)
		a.Retain(id)
		return
	}
	a.Give(id)
}

// A PinRef refers to a pinned value. Unlike Pinned, it is safe for concurrent use.
type PinRef struct {
	arena *Arena
	page  pageID
}

// Ref returns a reference to the pinned value, or the zero PinRef if there is none.
func (p *Pinned) Ref() PinRef {
	if p.table == nil {
		return PinRef{}
	}
	return PinRef{p.table.arena, p.pages[len(p.pages)/2]} // the outer pages hold other items too
}

// Retained reports whether the value is being charged as arena.Arena.ChargeRetained describes.
func (r PinRef) Retained() bool { return r.arena != nil && r.arena.Retained(r.page) }
