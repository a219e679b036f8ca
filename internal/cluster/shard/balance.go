package shard

import (
	"cmp"
	"errors"
	"fmt"
	"math"
	"slices"
	"time"

	"weensydb/internal/backend"
	"weensydb/internal/base/slot"
	"weensydb/internal/storage/store"
)

// Slots begin to move when a shard's weight differs from its fair share by startSkew, and stop at stopSkew.
const startSkew, stopSkew = 0.05, 0.02

// The weight of a shard is the bytes of its items, and a base for each slot, so that a few items do not
// upset an even division. The bases add up to 1/baseShare of a shard's memory, and at least minBase bytes.
const baseShare, minBase = 64, 4 << 20

// A scale gives the weights. If the shards evict, all are full sooner or later, so only the bases count:
// each shard gets slots in proportion to its memory.
type scale struct {
	base    int64
	bySlots bool
}

// of returns the weight of items of so many bytes.
func (s scale) of(bytes int64) int64 {
	if s.bySlots {
		return 0
	}
	return bytes
}

// A move may always take 1/moveShare of the larger shard's items, or minMove bytes.
const moveShare, minMove = 16, 1 << 20

// movedOverhead is what an item adds to its size on another shard: its CAS token and its place in the index.
const movedOverhead = 24

// balancer is the coordinator's state for choosing moves.
type balancer struct {
	task     *task
	urgent   bool // the shards have changed
	uneven   bool // startSkew was exceeded, and stopSkew has not been reached
	maxSlots int  // after a move that did not converge; otherwise 0
	emptied  [MaxShards]emptied
	formats  [MaxShards]knownFormat
	latency  time.Duration            // of a call without work; 0: unknown
	roomy    bool                     // all shards have largeBatchMemory
	obstacle error                    // of the last plan
	resting  [MaxShards]time.Duration // until when a shard is known to have no slot worth moving
	rates    [MaxShards]float64       // of each shard's last move, in bytes per second; 0 after a failure or a pause
}

// emptied says when a leaving shard was first seen without slots.
type emptied struct {
	until    time.Duration // it stays listed, so that watchers can pass position
	position uint64
}

// A load describes a serving shard.
type load struct {
	Shard
	survey
	slots        *slot.Set
	fair, excess int64 // of its weight
}

// room returns the bytes that the shard can take, if necessary by evicting. Compaction may leave an eighth
// of each page unused.
func (l *load) room() int64 { return max(0, l.capacity*7/8-l.permanent()) }

// permanent returns the bytes of the items that cannot be evicted.
func (l *load) permanent() int64 { return l.bytes - l.evictable }

// allEvict reports whether every shard has an eviction policy.
func allEvict(loads []load) bool {
	return !slices.ContainsFunc(loads, func(l load) bool { return !l.evicts })
}

// recheck follows a change of the shards.
func (c *coordinator) recheck() {
	c.urgent, c.resting = true, [MaxShards]time.Duration{}
	if c.report(func(p *Progress) { p.Moving = true }); c.task != nil {
		c.signal(c.task)
	}
}

// balance moves slots until the coordinator stops.
func (c *coordinator) balance() {
	for c.task = c.current; !c.stopped; {
		c.urgent = false
		busy, err := c.balanceOnce()
		if err != nil && err != errPreempted {
			c.setProblem("%v", err)
		} else {
			c.setProblem("")
		}
		if busy && err == nil {
			continue
		}
		clear(c.rates[:])
		leaving := slices.ContainsFunc(c.catalog.Shards, func(s Shard) bool { return s.State == Leaving })
		c.report(func(p *Progress) { p.Moving = busy || leaving || c.urgent || err != nil && c.uneven })
		c.await(c.now()+c.config.Wait/10, func() bool { return c.urgent })
	}
}

// exclusively runs f with catalogLock, unless the catalog changes first.
func (c *coordinator) exclusively(expected *Catalog, f func() error) error {
	defer c.unlock(catalogLock)
	if !c.lock(never, catalogLock) || c.catalog.Moved != expected.Moved ||
		!slices.EqualFunc(c.catalog.Shards, expected.Shards, func(a, b Shard) bool { return a.Group == b.Group && a.State == b.State }) {
		return nil
	}
	return f()
}

// balanceOnce takes one step, and reports whether there was one to take.
func (c *coordinator) balanceOnce() (busy bool, err error) {
	catalog := c.catalog
	busy, waiting := c.advanceStates(catalog)
	if busy || len(catalog.Shards) == 1 {
		return busy, waiting
	}
	loads, err := c.measure()
	if err != nil {
		return false, err
	}
	weights := weigh(loads)
	restoring := slices.ContainsFunc(loads, func(l load) bool { return l.loading })
	if c.uneven = !restoring && skewed(loads, c.uneven); !c.uneven {
		return false, waiting
	}
	if err := c.checkFormats(catalog.Serving()); err != nil {
		return false, err
	}
	// The first is the emptiest shard that stays. Those that leave are last.
	slices.SortStableFunc(loads, func(a, b load) int { return cmp.Or(cmp.Compare(a.State, b.State), cmp.Compare(a.excess, b.excess)) })
	for _, from := range slices.Backward(loads[1:]) {
		if from.excess <= 0 || from.slots.Len() == 0 || c.now() < c.resting[from.ID] {
			continue
		}
		m, err := c.plan(&from, &loads[0], weights)
		for i := 1; err != nil && from.State == Leaving && loads[i].State == Active; i++ {
			m, err = c.plan(&from, &loads[i], weights)
		}
		if err != nil {
			c.resting[from.ID], c.obstacle = c.now()+c.config.Wait/5+time.Duration(from.items)*10*time.Microsecond, err
			continue
		}
		c.obstacle = nil
		return true, c.exclusively(catalog, func() error { return c.move(m) })
	}
	c.uneven = false
	return false, cmp.Or(c.obstacle, waiting)
}

// tolerantVoters is the smallest number of voters that tolerates a failure. A joining shard gets slots once it has
// that many, or as many as shard 0.
const tolerantVoters = 3

// advanceStates activates or deletes one shard, or else says what a joining shard waits for.
func (c *coordinator) advanceStates(catalog *Catalog) (changed bool, err error) {
	voters := min(catalog.Shards[0].Voters, tolerantVoters)
	for _, s := range catalog.Shards {
		switch e := &c.emptied[s.ID]; {
		case s.State == Joining && s.Voters < voters:
			err = fmt.Errorf("shard %d has %d of %d voters", s.ID, s.Voters, voters)
		case s.State == Joining:
			if status := c.install([]Shard{s}); status == backend.Unavailable {
				err = fmt.Errorf("shard %d is unavailable", s.ID)
				continue
			} else if status != store.OK {
				err = fmt.Errorf("shard %d: %w", s.ID, errorOf(status))
				continue
			}
			if outdated := c.checkFormats([]Shard{s}); outdated != nil {
				err = outdated
				continue
			}
			return true, c.exclusively(catalog, func() error {
				next := c.catalog.next()
				next.Find(s.ID).State = Active
				return c.change(next)
			})
		case s.State != Leaving || catalog.Slots(s.ID).Len() > 0:
		case e.until == 0:
			c.config.Logger.Info("a shard is empty", "shard", s.ID)
			*e = emptied{c.now() + c.config.Wait*3/5, catalog.Moved}
		case c.now() >= e.until:
			return true, c.exclusively(catalog, func() error { return c.drop(s.ID) })
		}
	}
	return false, err
}

// measure describes the serving shards, once they have removed the items that do not count.
func (c *coordinator) measure() ([]load, error) {
	catalog := c.catalog
	shards := catalog.Serving()
	loads := make([]load, len(shards))
	began := c.now()
	replies := c.callAll(shards, &message{kind: inspectKind})
	c.latency = min(c.now()-began, cmp.Or(2*c.latency, never)) // one slow call says little
	for i, r := range replies {
		s := &shards[i]
		if r.status == store.OK && (r.untidy || r.held) {
			if r = c.tidy(s); r.status == store.OK {
				r = c.call(s, &message{kind: inspectKind})
			}
		}
		if r.status != store.OK {
			return nil, fmt.Errorf("shard %d: %w", s.ID, errorOf(r.status))
		}
		loads[i] = load{Shard: *s, survey: r.survey, slots: catalog.Slots(s.ID)}
	}
	c.roomy = !slices.ContainsFunc(loads, func(l load) bool { return l.memory < largeBatchMemory })
	if !allEvict(loads) { // the policy is being changed, and no move may depend on it
		for i := range loads {
			loads[i].evictable = 0
		}
	}
	return loads, nil
}

// tidy has a shard remove its unowned items, and returns the last reply.
func (c *coordinator) tidy(s *Shard) *reply {
	for large := false; ; {
		began, version := c.now(), c.catalog.Version
		r := c.call(s, &message{kind: tidyKind, large: large})
		large = c.wantsLargeBatch(c.now() - began)
		outdated := r.status == store.Elsewhere && r.version != version && c.install([]Shard{*s}) == store.OK
		unfinished := backend.Again(r.status) || r.status == store.OK && r.more
		if !outdated && !unfinished {
			return r
		}
		c.pace(began, c.config.batchBytes()/4)
	}
}

// weigh sets the fair weights and the excesses, and returns the scale.
func weigh(loads []load) scale {
	s := scale{base: max(minBase, loads[0].memory/baseShare) / slot.Count, bySlots: allEvict(loads)}
	total, memory := s.base*slot.Count, int64(0)
	for _, l := range loads {
		if total += s.of(l.bytes); l.State == Active {
			memory += l.memory
		}
	}
	for i := range loads {
		l := &loads[i]
		if l.State == Active {
			l.fair = int64(float64(total) * float64(l.memory) / float64(memory))
		}
		l.excess = s.of(l.bytes) + s.base*int64(l.slots.Len()) - l.fair
	}
	return s
}

func skewed(loads []load, uneven bool) bool {
	limit := startSkew
	if uneven {
		limit = stopSkew
	}
	return slices.ContainsFunc(loads, func(l load) bool { return math.Abs(float64(l.excess)) > limit*float64(l.fair) })
}

// plan chooses the slots of a move, from the highest down, which keeps the catalog short. After a failure the
// source rests, for longer if its scan is long.
func (c *coordinator) plan(from, to *load, weights scale) (*move, error) {
	r := c.tidy(&from.Shard)
	if r.status != store.OK {
		return nil, fmt.Errorf("shard %d: %w", from.ID, errorOf(r.status))
	}
	m := &move{Move: Move{From: from.ID, To: to.ID}, slots: new(slot.Set)}
	wanted, gap := min(from.excess, -to.excess), from.excess-to.excess
	if from.State == Leaving {
		wanted, gap = max(0, -to.excess)+to.fair/100, math.MaxInt64
	}
	room := int64(float64(to.room()) / (1 + movedOverhead*float64(from.items)/float64(from.bytes+1)))
	free, sizes, limit := from.slots.Without(c.local.pinned()), r.sizes, min(c.moveLimit(from, to), room)
	smallest := size{bytes: math.MaxInt64}
	for s := slot.Count - 1; s > 0 && m.Slots < cmp.Or(c.maxSlots, slot.Count); s-- { // slot 0 stays on shard 0
		var bytes int64
		if n := len(sizes) - 1; n >= 0 && sizes[n].slot == s {
			bytes, sizes = sizes[n].bytes, sizes[:n]
		}
		switch {
		case !free.Has(s):
		case m.Total+bytes <= limit && weights.of(bytes)+weights.base <= wanted:
			m.add(size{s, bytes})
			wanted -= weights.of(bytes) + weights.base
		case m.Slots > 0 && bytes < min(limit, m.Total+wanted)/2: // the move is full, rather than the slot too large
			return m, nil
		case bytes < smallest.bytes:
			smallest = size{s, bytes}
		}
	}
	switch {
	case m.Slots > 0:
	case smallest.slot == 0 && *free != *from.slots:
		return nil, fmt.Errorf("shard %d: %w", from.ID, errorOf(store.Held))
	case weights.of(smallest.bytes) >= gap/10*9-weights.base:
		return nil, fmt.Errorf("the slots of shard %d are too large to even out; check for large tags", from.ID)
	case smallest.bytes > room:
		return nil, fmt.Errorf("shard %d has no room for a slot of shard %d", to.ID, from.ID)
	default:
		m.add(smallest)
	}
	return m, nil
}

// moveLimit returns the size of the largest move, in bytes. Each move scans its source twice, so there should be few.
// But backups and commands wait for a move, so it exceeds its share only as far as it should end within Config.Wait.
// It must then also fit in the target's free memory, because the target cannot evict the items of a move in progress.
func (c *coordinator) moveLimit(from, to *load) int64 {
	rate := min(c.rates[from.ID], c.rates[to.ID])
	quick, free := int64(rate*c.config.Wait.Seconds()), to.room()-to.evictable
	return max(minMove, max(from.bytes, to.bytes)/moveShare, min(quick, free))
}

// checkRoom refuses to empty a shard whose items the others cannot hold.
func (c *coordinator) checkRoom(id int) error {
	loads, err := c.measure()
	if err != nil {
		return err
	}
	var needed, room, most, largest, evictable int64
	for _, l := range loads {
		if l.ID == id || l.State == Leaving {
			share := float64(l.permanent()) / float64(max(1, l.bytes))
			needed += l.permanent() + int64(share*float64(movedOverhead*l.items))
			evictable += l.evictable
		} else {
			room, most = room+l.room(), max(most, l.room())
		}
	}
	for _, s := range c.tidy(c.catalog.Find(id)).sizes {
		largest = max(largest, s.bytes)
	}
	needed += min(evictable, largest) // no item of a slot is evicted while it moves
	if needed > room {
		return fmt.Errorf("the other shards cannot hold the data of shard %d: it needs %d MiB, and they have room for %d MiB", id, needed>>20+1, room>>20)
	}
	if largest > most {
		return errors.New("the other shards cannot hold the data: one tag is larger than the free memory of each")
	}
	return nil
}
