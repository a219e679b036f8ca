package shard

import (
	"cmp"
	"time"

	"weensydb/internal/backend"
	"weensydb/internal/base/slot"
	"weensydb/internal/storage/store"
)

// freeze holds all slots, and then calls f. Unless that publishes a version, it releases them unchanged.
// The caller has catalogLock.
func (c *coordinator) freeze(f func(shards []Shard, after store.Numbers) store.Status) store.Status {
	before, shards := c.catalog, c.catalog.Serving()
	if status := c.checkDisk(); status != store.OK {
		return status
	}
	if status := c.install(shards); status != store.OK { // so that a shard that is down does not block the others
		return status
	}
	after, status := c.hold(shards, slot.All())
	if status == store.OK {
		status = f(shards, after)
	}
	if c.catalog == before {
		c.supersede(shards)
	}
	return status
}

// flush removes all items. The caller has catalogLock.
func (c *coordinator) flush(r *request) store.Status {
	return c.freeze(func(shards []Shard, after store.Numbers) store.Status {
		next := c.catalog.next()
		if next.FlushDue != 0 { // some shards may have performed it
			next.countFlush(after.Position)
		}
		next.Flushes++
		return c.publish(next, after, r, shards)
	})
}

// preempt is lock for catalogLock, and cancels a move.
func (c *coordinator) preempt(deadline time.Duration) bool {
	c.flushes++
	defer func() { c.flushes-- }()
	return c.lock(deadline, catalogLock)
}

// flushAll answers flush_all.
func (c *coordinator) flushAll(r request) {
	defer c.unlock(catalogLock)
	var status store.Status
	switch locked := c.preempt(r.arrival + 2*c.config.Wait); {
	case c.stopped:
		status = backend.CoordinatorStopped
	case !locked:
		status = cmp.Or(c.checkDisk(), backend.Unavailable) // the holder of the lock may be waiting for space
	case c.catalog.Closed():
		status = backend.Unavailable
	case r.Stamp.Session != 0 && c.answeredByNote(r):
		r.ticket.Complete()
		return
	case r.Expiry <= c.config.Engine.Present():
		status = c.flush(&r)
	default:
		status = c.scheduleFlush(&r)
	}
	switch status {
	case store.OK:
		c.config.Engine.Execute(&store.Request{Op: store.Transact, Tx: new(store.Transaction)}, r.result, nil) // for its barrier
		r.ticket.Complete()
	case store.Held:
		c.refuse(r, store.TimedOut)
	case store.NoDisk, store.NoMemory, store.Denied, store.Elsewhere:
		c.refuse(r, status)
	default:
		c.refuse(r, backend.Unavailable)
	}
}

// answeredByNote reports whether the Table has a result for a stamped flush, as it has if another copy has held
// catalogLock first.
func (c *coordinator) answeredByNote(r request) bool {
	c.config.Engine.Execute(r.Request, r.result, nil)
	return r.result.Status != store.Elsewhere
}

// advanceStep limits how far one store.Advance raises the shards, since the number is a client's.
const advanceStep = 1 << 16

// advancePositions answers store.Advance with a position that all shards have reached. As without shards, the
// answer to 0 is 0 until an item has had a token.
func (c *coordinator) advancePositions(r request) {
	var nextID uint64
	reached := c.local.table.Numbers().Position
	reached = max(reached, min(r.NewCAS, reached+advanceStep))
	for _, answer := range c.callAll(c.catalog.Serving(), &message{kind: probeKind, numbers: store.Numbers{Position: reached}}) {
		if reached = min(reached, answer.numbers.Position); answer.status != store.OK {
			c.refuse(r, backend.Unavailable)
			return
		}
		nextID = max(nextID, answer.numbers.NextID)
	}
	if r.NewCAS == 0 && nextID <= 1 {
		reached = 0
	}
	r.result.Outcome = store.Outcome{Number: reached}
	r.ticket.Complete()
}
