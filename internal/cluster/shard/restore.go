package shard

import (
	"cmp"
	"fmt"
	"slices"

	"weensydb/internal/base/slot"
	"weensydb/internal/storage/store"
)

// A backup lists its shards one after another, so the balancer would move slots to the shards that are yet
// to be filled. It therefore rests during a restore, and the slots are assigned beforehand, while they are empty.

// loadRest is how long the balancer rests after a Load, in units of Config.Wait.
const loadRest = 3

// Load returns the message that raises a shard's counters and stores the items of a snapshot's block,
// each with an event. The shard must own them in that version of the catalog.
func Load(version uint64, after store.Numbers, block []byte) []byte {
	return (&message{kind: loadKind, version: version, numbers: after, data: block}).encode()
}

// ParseLoaded returns the end of the block that was not stored, and an error unless the Load has
// succeeded. That wraps backend.ErrUnavailable if another attempt may succeed.
func ParseLoaded(reply, block []byte) (rest []byte, err error) {
	r := parseReply(reply)
	if (r.status == store.OK || r.number > 0) && r.number <= uint64(len(block)) {
		block = block[len(block)-int(r.number):]
	}
	return block, errorOf(r.status)
}

// arrange moves slots, so that the shards fill evenly when each slot gets so many bytes. The caller has catalogLock.
func (c *coordinator) arrange(sizes []int64) error {
	if len(sizes) != slot.Count {
		return fmt.Errorf("got the sizes of %d slots instead of %d", len(sizes), slot.Count)
	}
	if err := c.checkFormats(c.catalog.Serving()); err != nil {
		return err
	}
	loads, err := c.measure()
	if err != nil || allEvict(loads) { // those are balanced by slots
		return err
	}
	var capacities [MaxShards]int64
	for _, l := range loads {
		if l.State == Active {
			capacities[l.ID] = l.capacity
		}
	}
	owners := assign(c.catalog.Owners, sizes, capacities)
	for m := nextMove(&c.catalog.Owners, &owners); m != nil; m = nextMove(&c.catalog.Owners, &owners) {
		if err := c.move(m); err != nil {
			return err
		}
		if _, err := c.measure(); err != nil { // the source must be tidy before it can be a target
			return err
		}
	}
	c.report(func(p *Progress) { p.Moving = false })
	return nil
}

// nextMove returns a move that brings the present owners closer to the wanted ones, or nil if they are equal.
func nextMove(present, wanted *[slot.Count]uint8) (m *move) {
	for s := range present {
		from, to := int(present[s]), int(wanted[s])
		if m == nil && from != to {
			m = &move{Move: Move{From: from, To: to}, slots: new(slot.Set)}
		}
		if m != nil && m.From == from && m.To == to {
			m.add(size{slot: s})
		}
	}
	return m
}

// A slot is large if it takes more than 1/largeShare of the smallest shard.
const largeShare = 128

// assign returns owners under which the shards are about equally full. Nothing changes if none would be more
// than half full. A shard without capacity gets no data.
func assign(owners [slot.Count]uint8, sizes []int64, capacities [MaxShards]int64) [slot.Count]uint8 {
	var filled [MaxShards]int64
	var total, memory, smallest int64
	for s, bytes := range sizes {
		filled[owners[s]] += bytes
		total += bytes
	}
	var shards []uint8
	tight := false
	for id, capacity := range capacities {
		tight = tight || filled[id] > capacity/2
		if capacity > 0 {
			shards = append(shards, uint8(id))
			memory += capacity
			smallest = min(cmp.Or(smallest, capacity), capacity)
		}
	}
	if !tight || len(shards) < 2 {
		return owners
	}
	var room [MaxShards]int64 // within the fair share
	for _, id := range shards {
		room[id] = int64(float64(total) * float64(capacities[id]) / float64(memory))
	}
	room[0] -= sizes[0] // slot 0 stays on shard 0

	// Large slots are placed first, the largest first. The others stay in order, which keeps the catalog short.
	var large, small []int
	for s := 1; s < slot.Count; s++ {
		if sizes[s] > smallest/largeShare {
			large = append(large, s)
		} else if sizes[s] > 0 {
			small = append(small, s)
		}
	}
	slices.SortStableFunc(large, func(a, b int) int { return cmp.Compare(sizes[b], sizes[a]) })
	place := func(s int, id uint8) {
		owners[s] = id
		room[id] -= sizes[s]
	}
	emptiest := func() uint8 {
		return slices.MaxFunc(shards, func(a, b uint8) int { return cmp.Compare(room[a], room[b]) })
	}
	for _, s := range large {
		place(s, emptiest())
	}
	var displaced []int
	for _, s := range small {
		if sizes[s] <= room[owners[s]] {
			place(s, owners[s])
		} else {
			displaced = append(displaced, s)
		}
	}
	target := emptiest()
	for _, s := range displaced {
		if sizes[s] > room[target] {
			target = emptiest()
		}
		place(s, target)
	}
	return owners
}
