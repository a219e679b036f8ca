// Package arena hands out the pages of a Table, and enforces the memory limit. The pages are outside the Go heap where
// the system allows that. The package does not look into them.
package arena

import (
	"sync/atomic"

	"weensydb/internal/base/chans"
	"weensydb/internal/base/lockcheck"
	"weensydb/internal/base/sys/heaplimit"
)

// PageSize is the unit in which memory is handed out, in bytes. Larger pages
// would leave more unused at the end of each chain; smaller ones would
// cut more values in two.
const PageSize = 8 << 10

// extentPages is how many pages are got from the system at a time: 2 MiB, the
// size of a huge page on most systems. With small ones, finding where a page is
// in memory costs a random access more than the access itself.
const extentPages = 256

// A Page is memory that the garbage collector does not look into.
type Page = [PageSize]byte

// A PageID numbers the pages of an Arena. 0 is no page.
type PageID uint32

// maxPages is how many pages an Arena can number: 1 TiB.
const maxPages = 1 << 27

// Arena hands out pages up to a limit. What it holds from the system is what it
// has handed out, what is ready to be, and what was given back and not yet
// returned by TrimStep.
type Arena struct {
	framePages int // pages per frame; see trim.go

	extents []*[extentPages]Page // set once each, before its pages are handed out

	low     chan struct{}         // see Low
	refusal atomic.Pointer[error] // see Refusal

	growMu  lockcheck.Mutex // guards mapping, next and cold; the only lock that is held across a system call
	mapping mapping
	next    PageID   // the first page that was never handed out
	cold    []PageID // free and returned to the system; the pages of a frame are consecutive

	mu        lockcheck.Mutex // guards the rest; taken after growMu and after any stripe's lock
	limit     int             // pages
	reserve   int             // pages that are for moving items when the limit is reached
	used      int             // pages handed out
	held      int             // what else counts as if it were pages, less the debt; see Hold
	debt      int             // pages; see debt.go
	lends     bool            // a debt is allowed
	suspended bool            // see SuspendDebt
	excess    int             // pages above the limit that moving items may use; see Exceed
	warm      []PageID        // free and ready
	partial   partialFrames   // free, but in frames that cannot be returned yet

	retained retention

	backlog heaplimit.Backlog // the packed messages among what is held; it needs no lock
}

// MinReserve is enough to move items about that are smaller than a page, by all
// who do so at once, in pages. So many pages are also kept ready.
const MinReserve = 32

// Init prepares a zero Arena for limit bytes, of which reserve, and a little more, are kept for moving items about
// when the limit is reached. Its two locks get rank and the next one; see package lockcheck.
func (a *Arena) Init(limit, reserve int64, rank int) {
	pages := int(min(limit/PageSize, maxPages))
	// Room to raise the limit later costs 8 bytes a MiB.
	most := min(max(8*pages, 1<<17), maxPages)
	*a = Arena{
		extents:    make([]*[extentPages]Page, most/extentPages+1),
		next:       1,
		framePages: max(1, systemPageSize/PageSize),
		low:        make(chan struct{}, 1),
		limit:      pages,
		reserve:    int(reserve/PageSize) + MinReserve,
	}
	a.growMu.SetRank(rank)
	a.mu.SetRank(rank + 1)
}

// At returns a page that was handed out.
func (a *Arena) At(id PageID) *Page { return &NotNil(a.extents[id/extentPages])[id%extentPages] }

// Mapped is At for any number, and returns nil if that page has no memory. It takes no lock, so the result is only
// good for prefetching.
//
//go:norace
func (a *Arena) Mapped(id PageID) *Page {
	if i := int(id / extentPages); i < len(a.extents) {
		if extent := a.extents[i]; extent != nil {
			return &extent[id%extentPages]
		}
	}
	return nil
}

// NotNil replaces the compiler's own nil check, which reads the first byte of *p. For a page or
// an extent, that is a cache miss in addition to the one for the bytes that are wanted.
func NotNil[T Page | [extentPages]Page](p *T) *T {
	if p == nil {
		panic("arena: use of a page that is not mapped")
	}
	return p
}

// Take appends n pages, whose content is arbitrary, to into. It reports false if
// the limit is reached, or if that many are not ready: Grow tells which.
func (a *Arena) Take(into []PageID, n int, c Claim) ([]PageID, bool) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if len(a.warm) < n || !a.roomLocked(n, c) {
		return into, false
	}
	a.used += n
	rest := len(a.warm) - n
	into = append(into, a.warm[rest:]...)
	a.warm = a.warm[:rest]
	if rest < a.aheadLocked() {
		chans.Signal(a.low)
	}
	return into, true
}

// lowWater is how many pages should be ready, so that few requests have to wait
// for the system: what is written in some milliseconds.
const lowWater = 2 * extentPages

// aheadLocked returns how many pages to get ahead of need. For a small database, lowWater
// would be a large part of its resident memory.
func (a *Arena) aheadLocked() int { return min(a.used/16, lowWater) }

// Low is sent to when few pages are ready, or more than the limit allows. Somebody should then call Provide.
func (a *Arena) Low() <-chan struct{} { return a.low }

// Provide gets pages from the system ahead of need, as far as the limit allows, and returns free
// pages that exceed the limit. No stripe may be locked.
func (a *Arena) Provide() {
	a.trimOvercommitted()
	a.mu.Lock()
	n := a.aheadLocked()
	a.mu.Unlock()
	a.Grow(n)
}

// A Claim says why pages are wanted, and so how close to the memory limit they may be taken.
type Claim uint8

const (
	Adding   Claim = iota // New data must leave the reserve free.
	Moving                // A move frees as much as it takes, so it may use the reserve.
	Promised              // The memory was counted or freed beforehand, so the limit does not apply.
)

// roomLocked reports whether the limit allows n more pages.
func (a *Arena) roomLocked(n int, c Claim) bool {
	switch c {
	case Moving:
		return a.used+a.held+n <= a.limit+a.excess
	case Promised:
		return true
	}
	return a.used+a.held+n <= a.limit-a.reserve
}

// Hold counts n bytes, which are in memory elsewhere, against the limit. They replace
// those that were held before.
func (a *Arena) Hold(n int64) {
	a.mu.Lock()
	a.held = PagesOf(n) - a.debt
	if a.overcommittedLocked() {
		chans.Signal(a.low)
	}
	a.mu.Unlock()
}

// SetBacklog says how many of the held bytes are packed messages; see heaplimit.Backlog.
func (a *Arena) SetBacklog(n int64) { a.backlog.Set(n) }

// Holds reports whether there is room to hold n bytes more.
func (a *Arena) Holds(n int64) bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.roomLocked(PagesOf(n), Adding)
}

// Capacity returns how many pages items can have.
func (a *Arena) Capacity() int {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.limit - a.reserve
}

// ItemCapacity is Capacity with the debt, and without the held pages, which no eviction frees.
func (a *Arena) ItemCapacity() int {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.limit - a.reserve - a.held
}

// HasReserve reports whether more of the reserve is left than compaction needs, if so many of the
// held pages are left out.
func (a *Arena) HasReserve(ignored int) bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.roomLocked(MinReserve/2-ignored, Moving)
}

// Free returns how many bytes the limit leaves for new items.
func (a *Arena) Free() int64 {
	a.mu.Lock()
	defer a.mu.Unlock()
	return int64(max(0, a.limit-a.reserve-a.used-a.held)) * PageSize
}

// PagesOf returns how many pages n bytes need.
func PagesOf(n int64) int { return int((n + PageSize - 1) / PageSize) }

// Give frees an allocated page.
func (a *Arena) Give(id PageID) {
	a.mu.Lock()
	a.used--
	a.warm = append(a.warm, id)
	a.mu.Unlock()
}

// Grow gets pages from the system until n can be taken, and reports whether they
// can. If the limit does not allow it, it sees to it that the reserve is ready.
// No stripe may be locked.
func (a *Arena) Grow(n int) bool {
	a.growMu.Lock()
	defer a.growMu.Unlock()
	for {
		a.mu.Lock()
		room, ready := a.roomLocked(n, Adding), len(a.warm)
		want := n + MinReserve
		if !room {
			want = a.reserve
		}
		want = min(want, a.limit+a.excess-a.used-a.held)
		a.mu.Unlock()
		if ready >= want || !a.addFreshPages() {
			return room && ready >= n
		}
	}
}

// Supply gets pages from the system until n can be taken by who was promised them, and reports
// whether there are so many. No stripe may be locked.
func (a *Arena) Supply(n int) bool {
	a.growMu.Lock()
	defer a.growMu.Unlock()
	for {
		a.mu.Lock()
		ready := len(a.warm)
		a.mu.Unlock()
		if ready >= n || !a.addFreshPages() {
			return ready >= n
		}
	}
}

// addFreshPages makes more pages ready, and reports whether the system had any. The caller holds growMu.
func (a *Arena) addFreshPages() bool {
	fresh := a.freshPages()
	a.mu.Lock()
	defer a.mu.Unlock()
	a.warm = append(a.warm, fresh...)
	return len(fresh) > 0
}

// Exceed is Supply for a Table that must go on above its limit. It keeps the reserve available
// above the new usage, because nothing could be compacted, or passed over by eviction, otherwise.
func (a *Arena) Exceed(n int) bool {
	a.mu.Lock()
	a.excess = max(0, a.used+a.held+n+a.reserve-a.limit)
	a.mu.Unlock()
	return a.Supply(n)
}

// Shortage returns how many pages have to be given back before n can be taken.
func (a *Arena) Shortage(n int) int {
	a.mu.Lock()
	defer a.mu.Unlock()
	return max(0, a.used+a.held+n-(a.limit-a.reserve))
}

// freshPages returns pages to make ready: those that TrimStep has taken, or else those
// of another extent. The caller holds growMu.
func (a *Arena) freshPages() (fresh []PageID) {
	if fresh = a.reuseTrimmed(); len(fresh) > 0 {
		return fresh
	}
	i := int(a.next / extentPages)
	if i >= len(a.extents) {
		return nil
	}
	if a.extents[i] == nil {
		a.extents[i] = a.newExtent()
	}
	if a.extents[i] == nil {
		return nil
	}
	populate(a.extents[i])
	for id := a.next; int(id/extentPages) == i; id++ {
		fresh = append(fresh, id)
	}
	a.next += PageID(len(fresh))
	return fresh
}

// newExtent returns nil if the system refuses. The caller holds growMu.
func (a *Arena) newExtent() *[extentPages]Page {
	left := a.Limit()/PageSize - int64(a.next)
	extent, err := a.mapping.extent(int(left/extentPages) + 1)
	a.refusal.Store(&err)
	return extent
}

// Refusal returns the system's error if it has refused the last request for more memory.
func (a *Arena) Refusal() error {
	if err := a.refusal.Load(); err != nil {
		return *err
	}
	return nil
}

// Close returns all memory to the system. Nothing that was handed out may be
// used any more.
func (a *Arena) Close() {
	a.growMu.Lock()
	defer a.growMu.Unlock()
	a.mapping.close()
	clear(a.extents)
	a.backlog.Set(0)
}

// Used returns how many bytes are handed out.
func (a *Arena) Used() int64 {
	a.mu.Lock()
	defer a.mu.Unlock()
	return int64(a.used) * PageSize
}

// Resident returns how many bytes are held from the system.
func (a *Arena) Resident() int64 {
	a.mu.Lock()
	defer a.mu.Unlock()
	return int64(a.used+len(a.warm)+a.partial.pages) * PageSize
}

// Limit returns the bound, in bytes.
func (a *Arena) Limit() int64 {
	a.mu.Lock()
	defer a.mu.Unlock()
	return int64(a.limit) * PageSize
}

// SetLimit changes the bound, in bytes; at most to 8 times the first, or 1 GiB.
// What is handed out beyond it stays so.
func (a *Arena) SetLimit(n int64) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.limit = int(min(n/PageSize, int64(len(a.extents)-1)*extentPages))
	a.renewDebtLocked()
}

// SetExcess replaces the pages by which moves may exceed the limit, and returns the former number.
func (a *Arena) SetExcess(pages int) (former int) {
	a.mu.Lock()
	defer a.mu.Unlock()
	former, a.excess = a.excess, pages
	return former
}

// Overdraw reports whether n more pages stay within slack above the limit. If so, compaction keeps a reserve above them.
func (a *Arena) Overdraw(n, slack int) bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	excess := a.used + a.held + n + MinReserve - a.limit
	if excess > slack {
		return false
	}
	a.excess = max(a.excess, excess)
	return true
}
