package store

import "sync/atomic"

// A bucket is a part of a stripe: the tags that agree in their upper bits. It is
// the unit in which Scan and Sweep work, so that no lock is held for long.
const (
	bucketBits  = 4
	bucketCount = 1 << bucketBits
)

// Buckets is how many parts a Table has for Scan and Sweep.
const Buckets = stripeCount * bucketCount

// stepPages is about how many pages of items a snapshot saves with a stripe locked.
const stepPages = 4

// A Sink takes the items of a snapshot.
type Sink struct {
	// Item is given an item: the position of its newest change, and a record whose
	// one effect puts it and whose time is its last access. Or something of a lock,
	// a mailbox or a prepared transaction, with its position, in the same form. It is called with a
	// lock held, from any goroutine that changes the Table, one call at a time
	// per stripe: it must not block, and must not keep the record.
	Item func(position uint64, r *Record)

	// Room reports whether an item may come that is about to change. As long as it
	// does not, a change to what is not saved yet ends with SnapshotBusy. Called
	// with a lock held.
	Room func() bool

	// Await returns when there is room for more items. Called without a lock. Apply calls it too,
	// concurrently, and possibly just after Snapshot has returned.
	Await func()

	// Extended is called before the first Item if there will be a lock.Enqueued, which releases before 0.6.0
	// reject. It is called with a lock held, and may be nil.
	Extended func()

	// Flush is called without a lock when only the Notes are left, which come last. It may be nil.
	Flush func()
}

// snapshot is one that is being taken: the state at a position, saved item by item,
// by whoever comes first: Snapshot itself, which goes through all stripes, or a
// change to the item.
type snapshot struct {
	image   Image
	sink    Sink
	stripes [stripeCount]stripeProgress

	// exported says that a move has read items since the snapshot began. Their new shard can extend their
	// lifetimes with a Retime, which needs the item in this snapshot, so expired items are saved too.
	exported atomic.Bool

	// cancelled is set under lockAll. The snapshot then reads nothing more.
	cancelled bool

	coordination // guarded by locks.mu
}

// A stripeProgress is a snapshot's state in one stripe, whose lock guards it.
type stripeProgress struct {
	next   uint32 // items with a lower tag have been saved
	record Record // reused for each item
}

// Snapshot gives the sink every item that is there at one position, while
// changes go on. An item that has expired may be among them or not: it is dead
// for whoever looks. So are all items if a delayed flush is due; a snapshot does
// not perform it, since it changes nothing.
func (t *Table) Snapshot(now int64, sink Sink) Image {
	t.snapshotMu.Lock()
	defer t.snapshotMu.Unlock()
	t.clock.advance(now)
	snap := &snapshot{sink: sink}

	// Position, floor and snapshot belong together: each change is either before
	// all of them or learns of the snapshot when it is appended.
	t.applyMu.Lock()
	t.locks.mu.Lock()
	annotations, ended := t.locks.beginSnapshot(snap)
	t.appendMu.Lock()
	snap.image = Image{t.last, t.floor.Load(), t.flushDue.Load(), t.clock.now()}
	t.snapshot.Store(snap)
	lead := t.sessions.lead.Load() // The replay of a later reset adds to it.
	t.appendMu.Unlock()
	t.locks.mu.Unlock()
	t.applyMu.Unlock()

	sink.annotations(snap.image.Position, annotations)
	snap.saveCoordination(t)
	sink.endings(ended)
	for i := range t.stripes {
		s := &t.stripes[i]
		for done := s.unused(); !done; {
			sink.Await()
			done = snap.saveNext(t, s)
		}
	}
	t.snapshot.Store(nil)
	if sink.Flush != nil {
		sink.Flush()
	}
	snap.saveSessions(&t.sessions, lead)
	return snap.image
}

// wants reports whether the snapshot holds the item v, which may be nil, and has
// not saved it. What has a later position has been saved by the change that gave
// it that, or was not there. There may be no snapshot at all: then n is nil.
func (n *snapshot) wants(s *stripe, tag uint32, v *view) bool {
	return n != nil && v != nil && n.includes(v) && tag >= n.stripes[s.number].next
}

// includes reports whether v was in the Table at the snapshot's position.
func (n *snapshot) includes(v *view) bool {
	return v.position <= n.image.Position && v.position >= n.image.Floor
}

// ready reports whether the item v may change: the snapshot does not want it, or
// has room for it.
func (n *snapshot) ready(s *stripe, tag uint32, v *view) bool {
	return !n.wants(s, tag, v) || n.sink.Room()
}

// save saves the item v, which is about to change, if the snapshot wants it. The
// stripe is locked.
func (n *snapshot) save(t *Table, s *stripe, tag uint32, v *view) {
	if n.wants(s, tag, v) {
		n.add(t, s, v)
	}
}

// saveBefore saves an item that is about to be buried, since it was flushed: it may
// have been alive at the snapshot's position. (The floor was then raised after the
// snapshot began, so that the snapshot is seen here.) If it reports false there is
// no room, and the item has to stay.
func (t *Table) saveBefore(s *stripe, tag uint32, v *view) bool {
	snap := t.snapshot.Load()
	if !snap.ready(s, tag, v) {
		return false
	}
	snap.save(t, s, tag, v)
	return true
}

// keepsExpired reports whether an expired item must be saved before it is removed. n may be nil.
func (n *snapshot) keepsExpired() bool { return n != nil && n.exported.Load() }

// saveExpired is saveBefore for an item that has expired. It also saves the item for an undo.
func (t *Table) saveExpired(s *stripe, tag uint32, v *view) bool {
	if t.snapshot.Load().keepsExpired() && !t.saveBefore(s, tag, v) {
		return false
	}
	t.noteExpired(v)
	return true
}

// saveNext saves the next range of a stripe's tags, and reports whether that was the last.
func (n *snapshot) saveNext(t *Table, s *stripe) (done bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if n.cancelled {
		return true
	}
	const tags = 1 << tagBits
	steps := max(bucketCount, s.pages()/stepPages)
	low := n.stripes[s.number].next
	high := min(low+uint32(max(1, tags/steps)), tags)
	s.prefetchBetween(t.arena, low, high)
	s.between(t.arena, low, high, func(_ int, v *view) {
		if n.includes(v) {
			n.add(t, s, v)
		}
	})
	n.stripes[s.number].next = high
	return high == tags
}

// add gives v to the sink. Its stripe is locked.
func (n *snapshot) add(t *Table, s *stripe, v *view) {
	r := &n.stripes[s.number].record
	r.Now = v.LastAccess
	r.Effects = append(r.Effects[:0], v.asPut(t.arena))
	n.sink.Item(v.position, r)
}

// bucket calls f for each item of a bucket, as between does.
func (s *stripe) bucket(a *Arena, bucket int, f func(slot int, v *view)) {
	low := uint32(bucket) << (tagBits - bucketBits)
	s.between(a, low, low+1<<(tagBits-bucketBits), f)
}

// between calls f for each item whose tag is at least low and below high, which may be
// above all tags, with its slot. f may remove the item from the index, in which case
// another stands in its slot.
func (s *stripe) between(a *Arena, low, high uint32, f func(slot int, v *view)) {
	if s.index.count == 0 {
		return
	}
	end := s.index.slots()
	if high < 1<<tagBits {
		end = s.index.home(high)
	}
	v := &s.scanned
	for slot := s.index.home(low); slot < s.index.slots(); {
		e := s.index.get(slot)
		switch {
		case e == 0 && slot >= end, e != 0 && e.tag() >= high:
			return
		case e != 0 && e.tag() >= low:
			v.decode(a, e.location())
			f(slot, v)
			if s.index.count == 0 {
				return
			}
			if s.index.get(slot) != e {
				continue // it was removed: look at what came in its place
			}
		}
		slot++
	}
}
