package store

// retention tracks retained pages: those that are still pinned after their item was replaced,
// moved or removed. Arena.mu guards it.
type retention struct {
	charge func(delta int64) // nil: the pages count against the Arena's limit
	pages  map[pageID]bool
	exempt int // how many of them are left out of Arena.used
}

// The range of the retained memory that does not count against the Arena's limit, in pages.
const minExempt, maxExempt = 2 << 20 / PageSize, 256 << 20 / PageSize

// exemptRetainedLocked follows a change of the retained pages. The other budget cannot refuse
// them, so those beyond a small part of the limit also count against the limit.
func (a *Arena) exemptRetainedLocked() {
	allowed := min(max(a.limit/32, minExempt), maxExempt)
	exempt := min(len(a.retained.pages), allowed)
	a.used += a.retained.exempt - exempt
	a.retained.exempt = exempt
}

// ChargeRetained moves the cost of retained pages from the Arena's limit to another budget, so
// that a slow reader does not take memory from items. Pages beyond a 32nd of the limit (from 2 to
// 256 MiB) count against both. charge receives each change in bytes, with
// locks held; it must not block. Call ChargeRetained before anything is pinned.
func (a *Arena) ChargeRetained(charge func(delta int64)) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.retained = retention{charge: charge, pages: map[pageID]bool{}}
}

func (a *Arena) retain(id pageID) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if r := &a.retained; r.charge != nil {
		r.pages[id] = true
		a.exemptRetainedLocked()
		r.charge(PageSize)
	}
}

func (a *Arena) freeRetained(id pageID) {
	a.mu.Lock()
	if r := &a.retained; r.charge != nil {
		delete(r.pages, id)
		a.exemptRetainedLocked()
		r.charge(-PageSize)
	}
	a.mu.Unlock()
	a.give(id)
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

// Retained reports whether the value is being charged as Arena.ChargeRetained describes.
func (r PinRef) Retained() bool {
	if r.arena == nil {
		return false
	}
	r.arena.mu.Lock()
	defer r.arena.mu.Unlock()
	return r.arena.retained.pages[r.page]
}
