package arena

// retention tracks retained pages: those that are still pinned after their item was replaced,
// moved or removed. Arena.mu guards it.
type retention struct {
	charge func(delta int64) // nil: the pages count against the Arena's limit
	pages  map[PageID]bool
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
	a.retained = retention{charge: charge, pages: map[PageID]bool{}}
}

// Retain is Give for a page that is still pinned. FreeRetained must follow.
func (a *Arena) Retain(id PageID) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if r := &a.retained; r.charge != nil {
		r.pages[id] = true
		a.exemptRetainedLocked()
		r.charge(PageSize)
	}
}

// FreeRetained frees a page after Retain.
func (a *Arena) FreeRetained(id PageID) {
	a.mu.Lock()
	if r := &a.retained; r.charge != nil {
		delete(r.pages, id)
		a.exemptRetainedLocked()
		r.charge(-PageSize)
	}
	a.mu.Unlock()
	a.Give(id)
}

// Retained reports whether a page is being charged as ChargeRetained describes.
func (a *Arena) Retained(id PageID) bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.retained.pages[id]
}
