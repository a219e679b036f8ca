package store

import (
	"cmp"
	"math"
)

// A schedule says when each chunk of a stripe can first contain a dead item, so that a sweep reads
// only the chunks in which it may find one. A time may be too early, but never too late.
type schedule struct {
	due      *[perStripe]int64 // Unix ms, or Never; nil until an item can die
	earliest int64             // no time in due is earlier
	floor    uint64            // the latest that due takes into account
}

// atOnce is the time of a chunk that may contain a flushed item.
const atOnce int64 = -1

// chunkTags is the number of tags in a chunk.
const chunkTags = 1 << tagBits / perStripe

// note records that an item with this tag dies at the given time, which may be Never.
func (c *schedule) note(tag uint32, at int64) {
	if at == Never {
		return
	}
	if c.due == nil {
		c.due = new([perStripe]int64)
	}
	if due := &c.due[tag/chunkTags]; *due == Never || at < *due {
		*due = at
		c.earliest = min(c.earliest, at)
	}
}

// dueChunks returns the chunks in which a noted item may have died.
func (c *schedule) dueChunks(now int64) (chunks []int) {
	if c.due == nil || now < c.earliest {
		return nil
	}
	c.earliest = math.MaxInt64
	for chunk, at := range c.due {
		if at == Never {
			continue
		}
		c.earliest = min(c.earliest, at)
		if at <= now {
			chunks = append(chunks, chunk)
		}
	}
	return chunks
}

// NextDeath returns a time in Unix ms before which no item expires and no delayed flush is due, or math.MaxInt64.
func (t *Table) NextDeath(now int64) int64 {
	next := cmp.Or(t.flushDue.Load(), math.MaxInt64)
	for i := range t.stripes {
		s := &t.stripes[i]
		s.mu.Lock()
		if s.schedule.due != nil && s.index.count > 0 {
			s.schedule.dueChunks(now) // updates earliest
			next = min(next, s.schedule.earliest)
		}
		s.mu.Unlock()
	}
	return next
}

// SweepDue buries the items that have expired, without a round over all chunks. It stops once it has seen so many.
func (t *Table) SweepDue(now int64, items int) {
	for i := range t.stripes {
		s := &t.stripes[i]
		s.mu.Lock()
		chunks := s.schedule.dueChunks(now)
		s.mu.Unlock()
		for _, chunk := range chunks {
			seen, _, _ := t.sweepChunk(i*perStripe+chunk, t.undo.SweepTime(now))
			if items -= seen; items <= 0 {
				return
			}
		}
	}
}

// take reports whether a chunk has to be swept. If so, the caller must note every item that it leaves there.
func (c *schedule) take(chunk int, now int64, floor uint64) bool {
	if c.floor != floor {
		c.floor = floor
		for i := range uint32(perStripe) {
			c.note(i*chunkTags, atOnce)
		}
	}
	if c.due == nil || c.due[chunk] == Never || now < c.due[chunk] {
		return false
	}
	c.due[chunk] = Never
	return true
}
