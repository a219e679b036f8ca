package shard

import (
	"slices"
	"strconv"
	"time"

	"weensydb/internal/backend"
	"weensydb/internal/storage/store"
)

// deadlineKey is the annotation with the Catalog.FlushDue that a shard has given to its Table. A directory of
// release 0.3.0 has none. The coordinator then performs a flush that is overdue at the start.
const deadlineKey = "deadline"

// deadline returns the value of deadlineKey, or 0.
func (p *participant) deadline() int64 {
	due, _ := strconv.ParseInt(string(p.table.Annotation(deadlineKey)), 10, 64)
	return due
}

// scheduling returns the effects that make the Table perform the delayed flush of a new catalog.
// flushes says that the same record has a flush, which cancels the Table's delayed one.
func (p *participant) scheduling(due int64, flushes bool) []store.Effect {
	if due == p.deadline() && (due == 0 || !flushes) {
		return nil
	}
	var value []byte
	if due != 0 {
		value = strconv.AppendInt(nil, due, 10)
	}
	effects := []store.Effect{store.Annotation(deadlineKey, value)}
	if p.catalog == nil && p.config.Shard == 0 { // the first catalog has the deadline from the Table
		return effects
	}
	return append(effects, store.Effect{Kind: store.FlushAt, Item: store.Item{Expiry: due}})
}

// Unschedule returns the effects that take a pending delayed flush from a shard's Table, until it installs
// the next catalog. They are for a shard that serves nothing before then, since that catalog may postpone it.
func Unschedule(t store.Shard) []store.Effect {
	if t.FlushDue() == 0 {
		return nil
	}
	return []store.Effect{store.Annotation(deadlineKey, nil), {Kind: store.FlushAt}}
}

// tendFlush makes an idle Table look at the time, and gives it a deadline that version 0.3.0 has installed.
func (p *participant) tendFlush() {
	if p.catalog == nil || p.catalog.FlushDue == 0 {
		return
	}
	now := p.config.Engine.Present()
	if now >= p.catalog.FlushDue {
		p.config.Table.Sweep(now, 0, 0)
		return
	}
	serving := p.hold == nil && p.listed() && !p.stopped
	if effects := p.scheduling(p.catalog.FlushDue, false); serving && effects != nil {
		p.table.Log(nil, effects...) // after a failure, the next message repeats it
	}
}

// mustFlush reports whether the shard has yet to perform a flush that a new catalog counts. It may have
// performed the delayed one, which is the only kind that is counted without a hold.
func (p *participant) mustFlush(next *Catalog) bool {
	if p.catalog == nil {
		return false
	}
	performed := p.catalog.Flushes
	if _, flushed := p.flushState(); flushed && p.hold == nil {
		performed++
	}
	return next.Flushes > performed
}

// flushState reports whether the Table was given the catalog's delayed flush, and whether it has performed it.
func (p *participant) flushState() (scheduled, flushed bool) {
	scheduled = p.catalog != nil && p.catalog.FlushDue != 0 && p.catalog.FlushDue == p.deadline()
	return scheduled, scheduled && p.table.FlushDue() == 0
}

// scheduleFlush publishes a deadline while all slots are held, so no shard takes another write before it
// has logged that. The caller has catalogLock.
func (c *coordinator) scheduleFlush(r *request) store.Status {
	return c.freezeOutsideFlush(func(shards []Shard, after store.Numbers) store.Status {
		next := c.catalog.next()
		next.FlushDue = r.Expiry
		return c.publish(next, after, r, shards)
	})
}

// freezeOutsideFlush is freeze at a time when no shard has performed the catalog's delayed flush.
func (c *coordinator) freezeOutsideFlush(f func(shards []Shard, after store.Numbers) store.Status) (status store.Status) {
	c.retry(c.config.Wait, func() bool {
		status = c.endFlush()
		if status != store.OK {
			return !backend.Again(status)
		}
		overtaken := false
		status = c.freeze(func(shards []Shard, after store.Numbers) store.Status {
			if c.catalog.FlushDue == 0 {
				return f(shards, after)
			}
			replies := c.callAll(shards, &message{kind: probeKind})
			overtaken = slices.ContainsFunc(replies, func(r *reply) bool { return r.flushed || r.status != store.OK })
			if overtaken {
				return backend.Unavailable
			}
			return f(shards, after)
		})
		return !overtaken
	})
	return status
}

func (c *coordinator) flushIsDue() bool {
	return c.catalog.FlushDue != 0 && c.config.Engine.Present() >= c.catalog.FlushDue
}

// countFlush replaces the deadline by a count, for a shard that is later recovered from before the flush. The
// shards' flushes are at or before position, and only a watch in progress can join them.
func (c *Catalog) countFlush(position uint64) {
	c.FlushDue = 0
	c.Flushes++
	if len(c.Serving()) > 1 {
		c.Compacted = max(c.Compacted, position)
	}
}

// endFlush removes the delayed flush from the catalog if all shards have performed it. It returns
// backend.Pending if only some have. The caller has catalogLock.
func (c *coordinator) endFlush() store.Status {
	if c.catalog.FlushDue == 0 {
		return store.OK
	}
	shards := c.catalog.Serving()
	if status := c.install(shards); status != store.OK {
		return status
	}
	var after store.Numbers
	flushed, scheduled := 0, 0
	for _, r := range c.callAll(shards, &message{kind: probeKind}) {
		if r.status != store.OK {
			return backend.Unavailable
		}
		after.Position = max(after.Position, r.numbers.Position)
		if r.scheduled {
			scheduled++
		}
		if r.flushed {
			flushed++
		}
	}
	switch {
	case flushed == len(shards):
		next := c.catalog.next()
		next.countFlush(after.Position)
		return c.publish(next, after, nil, shards)
	case scheduled < len(shards) && c.flushIsDue(): // see deadlineKey
		return c.flush(nil)
	case flushed > 0:
		return backend.Pending
	}
	return store.OK
}

// timeFlushes ends the delayed flush after its deadline, so that slots can move again.
func (c *coordinator) timeFlushes() {
	for pause := time.Duration(0); c.sleep(pause); {
		pause = c.config.Wait / 10
		if c.flushIsDue() {
			if c.preempt(never) {
				c.endFlush() // after a failure it is repeated
			}
			c.unlock(catalogLock)
		}
		if left := c.catalog.FlushDue - c.config.Engine.Present(); left > 0 && left < pause.Milliseconds() {
			pause = time.Duration(left) * time.Millisecond
		}
	}
}

// precedeFlush raises the shards of a move to its position, and fails if one has performed the delayed
// flush. The target therefore performs it later, on all moved items, and the watchers of those see that.
func (c *coordinator) precedeFlush(shards []Shard, position uint64) error {
	if c.catalog.FlushDue == 0 {
		return nil
	}
	for _, r := range c.callAll(shards, &message{kind: probeKind, numbers: store.Numbers{Position: position}}) {
		if r.flushed {
			return errPreempted
		}
		if r.status != store.OK || r.numbers.Position < position {
			return backend.ErrUnavailable
		}
	}
	return nil
}
