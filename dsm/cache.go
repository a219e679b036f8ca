package dsm

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"

	"weensydb/client"
)

// A page is one version of a page. It never changes, so pointers tell versions apart.
type page struct {
	data  []byte // PageSize bytes
	token uint64 // its CAS token; 0 if the home has no item for it
}

var zeroPage = &page{data: make([]byte, PageSize)}

func newPage(item client.Item) (*page, error) {
	if len(item.Value) != PageSize {
		return nil, fmt.Errorf("%w: %s has %d bytes instead of %d", ErrCorrupt, item.Key, len(item.Value), PageSize)
	}
	return &page{item.Value, item.CAS}, nil
}

// A stamp identifies the state of a cache.
type stamp struct {
	epoch       uint64 // counts how often the cache has started empty
	headerToken uint64 // the CAS token of the header key
	version     uint64 // the CAS token of the version key
	update      string // the value of the version key
}

// A snapshot is some pages as they were after one update.
type snapshot struct {
	stamp
	pages map[int]*page
}

// A cache holds the copies of a region's pages. All of them are as they were after the same update.
type cache struct {
	layout
	db      DB
	stop    context.CancelFunc
	stopped chan struct{}

	generation atomic.Uint64 // increases when a copy changes or the cache fails; written under mu

	mu sync.Mutex
	stamp
	imported string          // an update whose CAS token is from another database
	pages    map[int]*page   // nil for a page that is being loaded
	changed  map[int]bool    // the copies that have changed since takeChanges
	ours     map[string]bool // the updates being committed, and whether their broadcast has arrived
	progress chan struct{}   // closed and replaced whenever the fields above change
	restart  context.CancelFunc
	err      error // final
}

// position returns the log position of the latest update in s. mu must be held.
func (c *cache) position(s stamp) uint64 {
	if s.update == c.imported {
		return 0
	}
	return s.version
}

func (c *cache) isImported(s stamp) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return s.update == c.imported
}

// has reports whether there is a copy of each page from first to end, within the region.
func (c *cache) has(first, end int) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	for n := first; n < min(end, c.layout.pages()); n++ {
		if c.pages[n] == nil {
			return false
		}
	}
	return true
}

// await waits until done, which is called with mu held, reports true.
func (c *cache) await(ctx context.Context, done func() bool) error {
	for {
		c.mu.Lock()
		ok, err, progress := done(), c.err, c.progress
		c.mu.Unlock()
		if ok {
			return nil
		} else if err != nil {
			return err
		}
		select {
		case <-progress:
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}

// read returns the given pages, and loads those that have no copy.
func (c *cache) read(ctx context.Context, numbers []int) (snapshot, error) {
	for {
		s, missing, err := c.lookUp(numbers)
		if err != nil || len(missing) == 0 {
			return s, err
		}
		for batch := range slices.Chunk(missing, MaxUpdatePages) {
			if err := c.load(ctx, s.stamp, batch); err != nil {
				return snapshot{}, err
			}
		}
	}
}

// lookUp returns the copies of pages, and marks those without one as being loaded.
func (c *cache) lookUp(numbers []int) (s snapshot, missing []int, err error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.err != nil {
		return snapshot{}, nil, c.err
	}
	s = snapshot{c.stamp, make(map[int]*page, len(numbers))}
	for _, n := range numbers {
		if s.pages[n] = c.pages[n]; s.pages[n] == nil {
			c.pages[n] = nil
			missing = append(missing, n)
		}
	}
	return s, missing, nil
}

// load fetches pages that were marked at the given stamp. The home may be ahead of the cache, so
// they are installed only when the broadcasts have caught up. A page that a broadcast has filled
// in meanwhile is at least as new; any other has not changed since it was marked.
func (c *cache) load(ctx context.Context, marked stamp, numbers []int) error {
	at, pages, err := c.fetch(ctx, numbers)
	if err != nil {
		return err
	}
	return c.await(ctx, func() bool {
		switch {
		case c.epoch != marked.epoch:
			return true
		case c.err != nil, c.position(c.stamp) < c.position(at):
			return false
		case c.position(at) < c.position(marked): // the home has lost updates
			c.restart()
			return false
		}
		for i, n := range numbers {
			if c.pages[n] == nil {
				c.pages[n] = pages[i]
			}
		}
		return true
	})
}

// fetch reads pages from the home, atomically with the version.
func (c *cache) fetch(ctx context.Context, numbers []int) (stamp, []*page, error) {
	keys := []string{c.headerKey(), c.versionKey()}
	for _, n := range numbers {
		keys = append(keys, c.pageKey(n))
	}
	items, err := c.db.Coordinator().ReadAll(ctx, keys)
	if err != nil {
		return stamp{}, nil, err
	}
	header, version := items[keys[0]], items[keys[1]]
	if string(header.Value) != c.header() {
		return stamp{}, nil, errRemoved
	} else if version.CAS == 0 {
		return stamp{}, nil, fmt.Errorf("%w: %s is missing", ErrCorrupt, keys[1])
	}
	pages := make([]*page, len(numbers))
	for i, key := range keys[2:] {
		if item, ok := items[key]; !ok {
			pages[i] = zeroPage
		} else if pages[i], err = newPage(item); err != nil {
			return stamp{}, nil, err
		}
	}
	return stamp{headerToken: header.CAS, version: version.CAS, update: string(version.Value)}, pages, nil
}

// sync waits until the cache includes every update that the home has committed.
func (c *cache) sync(ctx context.Context) error {
	for {
		before, _, err := c.lookUp(nil)
		if err == nil {
			err = c.load(ctx, before.stamp, nil)
		}
		if err != nil {
			return err
		}
		if after, _, err := c.lookUp(nil); err != nil || after.epoch == before.epoch {
			return err
		}
	}
}

// discard makes the cache start empty again, unless it has since the given epoch.
func (c *cache) discard(ctx context.Context, epoch uint64) error {
	return c.await(ctx, func() bool {
		if c.epoch == epoch {
			c.restart()
		}
		return c.epoch != epoch
	})
}

// takeChanges returns the copies that have changed since its last call, and those of numbers that exist.
func (c *cache) takeChanges(numbers []int) (s snapshot, generation uint64, err error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.err != nil {
		return snapshot{}, 0, c.err
	}
	s = snapshot{c.stamp, make(map[int]*page, len(c.changed)+len(numbers))}
	for n := range c.changed {
		s.pages[n] = c.pages[n]
	}
	for _, n := range numbers {
		if p := c.pages[n]; p != nil {
			s.pages[n] = p
		}
	}
	c.changed = map[int]bool{}
	return s, c.generation.Load(), nil
}
