package store

// roomy reports whether the limit certainly allows new items of so many bytes. Each stripe may begin
// new pages. The indexes are at most 2/5 of the pages in use, and grow by a fifth.
func (a *Arena) roomy(bytes int64) bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.roomLocked(2*pagesOf(bytes)+4*stripeCount+a.used/12, adding)
}

// obtain is take for one of several goroutines that load a snapshot. The error is ErrMemory.
func (a *Arena) obtain(into []pageID, n int) ([]pageID, error) {
	for ok := n == 0; !ok; {
		if into, ok = a.take(into, n, adding); !ok && !a.prefault() && !a.grow(n) {
			return into, a.lack(n)
		}
	}
	return into, nil
}

// prefault makes another extent ready if few pages are. Unlike grow, it holds no lock while the
// system clears the memory, so several goroutines can wait for that at once.
func (a *Arena) prefault() (added bool) {
	first := a.claimExtent()
	if first == 0 {
		return false
	}
	populate(a.extents[first/extentPages])
	a.mu.Lock()
	defer a.mu.Unlock()
	for id := range pageID(extentPages) {
		a.warm = append(a.warm, first+id)
	}
	return true
}

// claimExtent returns the first page of an untouched extent, or 0 if none is needed or allowed.
func (a *Arena) claimExtent() (first pageID) {
	a.growMu.Lock()
	defer a.growMu.Unlock()
	a.mu.Lock()
	wanted := len(a.warm) < lowWater && a.roomLocked(lowWater+maxLoaders*extentPages, adding)
	a.mu.Unlock()
	i := int(a.next / extentPages)
	if !wanted || len(a.cold) > 0 || a.next%extentPages != 0 || i >= len(a.extents) {
		return 0
	}
	if a.extents[i] = a.newExtent(); a.extents[i] == nil {
		return 0
	}
	a.next += extentPages
	return a.next - extentPages
}
