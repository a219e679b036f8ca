package arena

import (
	"math/bits"
	"unsafe"
)

// The system releases memory in units of its own page size, which is 16 or 64 KiB
// on many arm64 machines, and rounds a shorter range up. A frame is the aligned
// group of arena pages that share a system page, or a single arena page if system
// pages are smaller. It is returned only when all of its pages are free.

// frame returns the memory of the frame that starts with the given page.
func (a *Arena) frame(first PageID) []byte {
	return unsafe.Slice(&a.At(first)[0], a.framePages*PageSize)
}

// trimStepPages is how many surplus pages TrimStep handles. Each page can take a system call that
// interrupts the other CPUs, and requests that need more memory wait meanwhile.
const trimStepPages = 32

// TrimStep returns free pages to the system, except for slack bytes and a small reserve. It handles about 256 KiB,
// so that it hardly delays requests, and reports whether more is left to return. No stripe may be locked.
func (a *Arena) TrimStep(slack int64) (more bool) {
	return a.trimStep(int(slack/PageSize) + lowWater)
}

// TrimAll returns all free frames to the system.
func (a *Arena) TrimAll() {
	for a.trimStep(0) {
	}
}

// overcommittedLocked reports whether free pages occupy memory that the limit has given to
// something else, such as locks on the Go heap. The extent that reached the limit may remain.
func (a *Arena) overcommittedLocked() bool {
	return len(a.warm) > a.allowedFreeLocked()+trimStepPages
}

func (a *Arena) allowedFreeLocked() int {
	return max(a.limit+a.excess-a.used-a.held, a.reserve) + extentPages
}

// trimOvercommitted returns free pages to the system until the limit covers the rest.
func (a *Arena) trimOvercommitted() {
	for {
		a.mu.Lock()
		over, keep := a.overcommittedLocked(), a.allowedFreeLocked()
		a.mu.Unlock()
		if !over || !a.trimStep(keep) {
			return
		}
	}
}

// trimStep is TrimStep with the number of free pages to keep.
func (a *Arena) trimStep(keep int) (more bool) {
	a.growMu.Lock()
	defer a.growMu.Unlock()
	frames, more := a.surplusFrames(keep)
	if len(frames) > 0 && len(a.cold) == 0 {
		a.mapping.useHugePages(false) // or Linux fills the holes again to form huge pages
	}
	for _, first := range frames {
		discard(a.frame(first))
		for i := range PageID(a.framePages) {
			a.cold = append(a.cold, first+i)
		}
	}
	a.mapping.account(-len(frames) * a.framePages)
	return more
}

// surplusFrames removes entirely free frames from the arena, leaving keep pages
// ready, and returns the first page of each.
func (a *Arena) surplusFrames(keep int) (frames []PageID, more bool) {
	a.mu.Lock()
	defer a.mu.Unlock()
	surplus := len(a.warm) - keep
	if surplus < a.framePages {
		return nil, false
	}
	n := min(surplus, trimStepPages)
	if a.framePages > 1 && n == surplus {
		n = len(a.warm) // or each page that is kept could hold back a whole frame
	}
	limit := (surplus + a.partial.pages) / a.framePages
	// The oldest are at the front; those at the back are in the CPU caches.
	for _, id := range a.warm[:n] {
		first := id - id%PageID(a.framePages)
		if a.framePages == 1 {
			frames = append(frames, id)
		} else if a.partial.add(first, id) == a.framePages && len(frames) < limit {
			a.partial.remove(first)
			frames = append(frames, first)
		}
	}
	a.warm = a.partial.fill(a.warm[n:], keep)
	return frames, surplus > trimStepPages
}

// reuseTrimmed returns about an extent of the pages that TrimStep has taken,
// preferring those that are still resident. The caller holds growMu.
func (a *Arena) reuseTrimmed() []PageID {
	a.mu.Lock()
	pages := a.partial.fill(nil, extentPages)
	a.mu.Unlock()
	if len(pages) > 0 || len(a.cold) == 0 {
		return pages
	}
	rest := max(0, len(a.cold)-extentPages)
	pages, a.cold = append(pages, a.cold[rest:]...), a.cold[:rest]
	a.mapping.account(len(pages))
	for i := 0; i < len(pages); i += a.framePages {
		reuse(a.frame(pages[i]))
	}
	if rest == 0 {
		a.mapping.useHugePages(true)
	}
	return pages
}

// partialFrames is a set of free pages, grouped by frame.
type partialFrames struct {
	free  map[PageID]uint64 // by first page; bit i stands for page first+i
	pages int
}

// add adds a page and returns how many pages of its frame are in the set.
func (p *partialFrames) add(first, id PageID) int {
	if p.free == nil {
		p.free = map[PageID]uint64{}
	}
	p.free[first] |= 1 << (id - first)
	p.pages++
	return bits.OnesCount64(p.free[first])
}

// remove removes all pages of a frame.
func (p *partialFrames) remove(first PageID) {
	p.pages -= bits.OnesCount64(p.free[first])
	if delete(p.free, first); p.pages == 0 {
		p.free = nil // a map never shrinks
	}
}

// fill moves pages to dst, a frame at a time, until dst has at least n. The order
// is arbitrary: no result depends on where a page is.
func (p *partialFrames) fill(dst []PageID, n int) []PageID {
	for first, mask := range p.free {
		if len(dst) >= n {
			break
		}
		for ; mask != 0; mask &= mask - 1 {
			dst = append(dst, first+PageID(bits.TrailingZeros64(mask)))
		}
		p.remove(first)
	}
	return dst
}
