package arena

// Prefault makes another extent ready if few pages are. Unlike Grow, it holds no lock while the
// system clears the memory, so the given number of goroutines can wait for that at once.
func (a *Arena) Prefault(goroutines int) (added bool) {
	first := a.claimExtent(goroutines)
	if first == 0 {
		return false
	}
	populate(a.extents[first/extentPages])
	a.mu.Lock()
	defer a.mu.Unlock()
	for id := range PageID(extentPages) {
		a.warm = append(a.warm, first+id)
	}
	return true
}

// claimExtent returns the first page of an untouched extent, or 0 if none is needed or allowed.
func (a *Arena) claimExtent(goroutines int) (first PageID) {
	a.growMu.Lock()
	defer a.growMu.Unlock()
	a.mu.Lock()
	wanted := len(a.warm) < lowWater && a.roomLocked(lowWater+goroutines*extentPages, Adding)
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
