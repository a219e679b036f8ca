package shard

import (
	"math"
	"slices"

	"weensydb/internal/backend/watch"
	"weensydb/internal/base/slot"
)

// AnySlot stands for the slots of a watch whose keys do not share one.
const AnySlot = -1

// SlotOf returns the slot of all keys that r selects, or AnySlot.
func SlotOf(r watch.Request) int {
	if r.Exact {
		return slot.Of(r.Key)
	}
	if s, ok := slot.OfPrefix(r.Key); ok {
		return s
	}
	return AnySlot
}

// Owning returns the shard that owns a slot, or for AnySlot shard 0 and all that own any.
func (c *Catalog) Owning(slot int) []Shard {
	var owns [MaxShards]bool
	if slot != AnySlot {
		owns[c.Owners[slot]] = true
	} else {
		owns[0] = true
		for first := range c.runs {
			owns[c.Owners[first]] = true
		}
	}
	return slices.DeleteFunc(slices.Clone(c.Shards), func(s Shard) bool { return !owns[s.ID] })
}

// mergeBytes limits the events that a Merge holds back, apart from one for each Source.
const mergeBytes = 256 << 10

// A Merge turns the watches of several shards into one, in the order of positions. It has no
// goroutines, and is not safe for concurrent use.
//
// The caller keeps a watch open for each of Sources, passes its events to Add, and calls Next until
// there is nothing to deliver. It then raises the shards of the Sources to their Goal.
type Merge struct {
	// Cramped says that there is no memory for more events, apart from one for each Source. It does not
	// apply during a delayed flush, which would end the watch.
	Cramped bool

	slot    int
	version uint64 // of the newest catalog
	moved   uint64 // up to here, all shards are read
	sources []*Source
	guide   *Source // whose catalogs count: that of shard 0, or of the slot's owner

	position uint64 // of the last event from Next
	due      uint64 // progress is to be reported up to here
	newest   uint64 // the highest position that was queued
	bytes    int64  // in the queues
}

// A Source is the watch of one shard. A shard that loses slots and regains them can have several.
type Source struct {
	Shard Shard
	After uint64 // the position after which the watch resumes

	reached uint64 // all changes up to here were added
	until   uint64 // it has no changes after this position
	held    bool   // the watched slot may have a new owner already
	queue   []queued

	installed uint64 // the position of its last catalog
}

// A queued event waits for the other Sources.
type queued struct {
	watch.Event
	flushes   bool   // it is the shard's part of a delayed flush
	installed uint64 // Source.installed at that time
}

// endless is Source.until for a present owner.
const endless = math.MaxUint64

// NewMerge begins after a position that is at least c.Compacted. slot is from SlotOf. Shard 0, or else
// the owner of that slot, must have reported that position or a later one with a Version of at most
// c.Version. The owner must also have reported that it holds no slots.
func NewMerge(c *Catalog, slot int, after uint64) *Merge {
	m := &Merge{slot: slot, position: after}
	m.openAll(c, after)
	m.adopt(c)
	m.prune()
	return m
}

// openAll reads all shards beside the guide, because the owners from a position up to c.Moved are unknown.
func (m *Merge) openAll(c *Catalog, after uint64) {
	m.moved = c.Moved
	for _, s := range c.Serving() {
		if (s.ID == 0 || s.Since != 0) && (m.guide == nil || s.ID != m.guide.Shard.ID) {
			m.open(s, max(after, s.Since))
		}
	}
}

func (m *Merge) open(s Shard, after uint64) *Source {
	source := &Source{Shard: s, After: after, reached: after, until: endless}
	m.sources = append(m.sources, source)
	return source
}

// adopt reads only the owners in c from its latest move on.
func (m *Merge) adopt(c *Catalog) {
	var owners []*Source
	for _, owner := range c.Owning(m.slot) {
		if i := slices.IndexFunc(m.sources, func(s *Source) bool { return s.Shard.ID == owner.ID && s.until == endless }); i >= 0 {
			owners = append(owners, m.sources[i])
		} else {
			owners = append(owners, m.open(owner, max(c.Moved, m.position)))
		}
	}
	for _, s := range m.sources {
		if !slices.Contains(owners, s) {
			m.end(s, c.Moved)
		}
	}
	m.version, m.guide, m.due = c.Version, owners[0], max(m.due, c.Moved)
}

// end limits s to a position. s may be ahead of the guide, and have changes from a time when its shard
// owns slots again. Those are dropped, because a later Source reads them.
func (m *Merge) end(s *Source, position uint64) {
	s.until = min(s.until, position)
	for n := len(s.queue); n > 0 && s.queue[n-1].Position > s.until; n-- {
		m.bytes -= s.queue[n-1].Size()
		s.queue = slices.Delete(s.queue, n-1, n)
	}
}

func (m *Merge) prune() {
	m.sources = slices.DeleteFunc(m.sources, func(s *Source) bool { return s.Done() && len(s.queue) == 0 })
}

// Sources is valid until the next call of Add or Next.
func (m *Merge) Sources() []*Source { return m.sources }

// Done reports whether the watch of s can be closed.
func (s *Source) Done() bool { return s.reached >= s.until }

// Reached returns the position up to which s is complete.
func (s *Source) Reached() uint64 { return s.reached }

// Position returns that of the last event from Next, or of the start.
func (m *Merge) Position() uint64 { return m.position }

// HasRoom reports whether another event of s should be added.
func (m *Merge) HasRoom(s *Source) bool {
	if len(s.queue) == 0 {
		return true
	}
	return m.bytes < mergeBytes && (!m.Cramped || m.awaitsFlush())
}

// Discard releases the events that m holds back. m must not be used afterwards.
func (m *Merge) Discard() {
	for _, s := range m.sources {
		s.queue = nil
	}
}

// Bytes returns the size of the events that m holds back.
func (m *Merge) Bytes() int64 { return m.bytes }

// Goal returns the position that s must reach for a pending delivery, or 0.
func (m *Merge) Goal(s *Source) uint64 {
	if goal := min(max(m.due, m.newest), s.until); goal > s.reached && !s.held {
		return goal
	}
	return 0
}

// Add takes the next event of s, with its annotations. An error ends the watch.
func (m *Merge) Add(s *Source, e watch.Event) error {
	requested := false
	for i := range e.Changes {
		c := &e.Changes[i]
		requested = requested || c.Kind == watch.Reached
		if c.Kind == watch.Annotation && string(c.Key) == CatalogKey {
			s.installed = e.Position
		}
		if c.Kind == watch.Annotation && s == m.guide {
			if err := m.annotate(s, string(c.Key), c.Value); err != nil {
				return err
			}
		}
	}
	// Every shard logs an immediate flush with a catalog. While former owners are read, only the record of
	// shard 0 is in order.
	delayed := len(e.Changes) > 0 && e.Changes[0].Kind == watch.Flush && s.installed != e.Position
	flushes := delayed || s.Shard.ID == 0 || m.slot != AnySlot && e.Position > m.moved
	hidden := func(c watch.Change) bool {
		return c.Kind == watch.Annotation || c.Kind == watch.Reached || c.Kind == watch.Flush && !flushes
	}
	if slices.ContainsFunc(e.Changes, hidden) {
		e.Changes = slices.DeleteFunc(slices.Clone(e.Changes), hidden)
	}
	switch {
	case e.Position > s.until:
	case len(e.Changes) > 0: // during a hold, it proves that the watched slot is not among the held ones
		s.queue, m.bytes, m.newest = append(s.queue, queued{e, delayed, s.installed}), m.bytes+e.Size(), max(m.newest, e.Position)
	case s.held:
		return nil
	case !requested:
		m.due = max(m.due, e.Position)
	}
	s.reached = max(s.reached, e.Position)
	return nil
}

func (m *Merge) annotate(s *Source, key string, value []byte) error {
	switch key {
	case watch.HoldKey:
		s.held = len(value) > 0 && m.slot != AnySlot
	case CatalogKey:
		c, err := ParseCatalog(value)
		if err != nil {
			return err
		}
		if s.held = false; c.Version <= m.version {
			break
		}
		if m.slot != AnySlot && c.Version > m.version+1 && int(c.Owners[m.slot]) != s.Shard.ID { // s has missed catalogs
			if s.reached < c.Compacted {
				return watch.ErrCompacted
			}
			m.openAll(c, s.reached)
		}
		m.adopt(c)
	}
	return nil
}

// Next returns an event whose position all Sources have reached, if there is one. An error ends the watch.
func (m *Merge) Next() (e watch.Event, ok bool, err error) {
	m.prune()
	var first, complete uint64 = endless, endless
	for _, s := range m.sources {
		if len(s.queue) > 0 {
			first = min(first, s.queue[0].Position)
		}
		if !s.Done() {
			complete = min(complete, s.reached)
		}
	}
	flushes := slices.ContainsFunc(m.sources, func(s *Source) bool {
		return len(s.queue) > 0 && s.queue[0].Position == first && s.queue[0].flushes
	})
	switch {
	case first <= complete && flushes:
		last, err := m.lastFlush(first)
		if err != nil || last == endless || last > complete {
			return e, false, err
		}
		e = m.takeFlush(first, last)
	case first <= complete:
		e = m.take(first)
	case m.position < min(m.due, complete):
		e.Position = complete
	default:
		return e, false, nil
	}
	m.position = e.Position
	return e, true, nil
}

// take combines the queued events at a position.
func (m *Merge) take(position uint64) (e watch.Event) {
	for _, s := range m.sources {
		if len(s.queue) == 0 || s.queue[0].Position != position {
			continue
		}
		if next := m.pop(s); e.Changes == nil {
			e = next.Event
		} else {
			e.Changes = slices.Concat(e.Changes, next.Changes)
		}
	}
	return e
}

func (m *Merge) pop(s *Source) queued {
	first := s.queue[0]
	s.queue[0], s.queue = queued{}, s.queue[1:]
	m.bytes -= first.Size()
	return first
}
