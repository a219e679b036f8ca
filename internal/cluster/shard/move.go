package shard

import (
	"cmp"
	"errors"
	"fmt"
	"time"

	"weensydb/internal/backend"
	"weensydb/internal/base/slot"
	"weensydb/internal/storage/store"
)

// moveRate limits a move, in bytes per second.
const moveRate = 64 << 20

// A move is the coordinator's state of one.
type move struct {
	Move
	slots          *slot.Set
	shards         []Shard // the source and the target
	source, target session
	numbers        store.Numbers // of the source, at its last batch
	highest        uint64        // the position of any shard, during the move
}

func (m *move) add(s size) {
	m.slots.Add(s.slot)
	m.Slots, m.Total = m.Slots+1, m.Total+s.bytes
}

func (s *session) next(k kind) *message {
	s.batch++
	return &message{kind: k, session: s.id, batch: s.batch}
}

var (
	errPreempted = errors.New("another command needs the catalog")
	errDiverges  = errors.New("the items change faster than they are copied")
)

// move transfers slots, or leaves them where they are. The caller has catalogLock.
func (c *coordinator) move(m *move) error {
	if status := c.checkDisk(); status != store.OK {
		return errorOf(status)
	}
	if c.flushIsDue() {
		return errPreempted
	}
	began := c.now()
	m.shards = []Shard{*c.catalog.Find(m.From), *c.catalog.Find(m.To)}
	c.report(func(p *Progress) { p.Moving, p.Move = true, new(m.Move) })
	err := c.transfer(m)
	moved := max(c.local.table.Numbers().Position, m.numbers.Position, m.highest)
	if err == nil {
		err = c.precedeFlush(m.shards, moved)
	}
	if err == nil {
		next := c.catalog.next()
		for s := range next.Owners {
			if m.slots.Has(s) {
				next.Owners[s] = uint8(m.To)
			}
		}
		next.Moved = moved
		if to := next.Find(m.To); to.Since == 0 && to.ID != 0 {
			to.Since = next.Moved
		}
		err = errorOf(c.publish(next, store.Numbers{Position: next.Moved}, nil, m.shards))
	}
	if err == nil {
		rate := float64(m.Total) / max(c.now()-began, time.Millisecond).Seconds()
		c.rates[m.From], c.rates[m.To] = rate, rate
		c.maxSlots = min(2*c.maxSlots, slot.Count)
		c.report(func(p *Progress) { p.Move, p.Moves = nil, p.Moves+1 })
		c.config.Logger.Info("moved slots", "from", m.From, "to", m.To, "slots", m.Slots, "bytes", m.Done, "took", (c.now() - began).Round(time.Millisecond).String())
		return nil
	}
	c.supersede(m.shards)
	c.report(func(p *Progress) { p.Move, p.FailedMoves = nil, p.FailedMoves+1 })
	if err == errDiverges {
		c.maxSlots = max(1, m.Slots/4)
	} else if err == errPreempted {
		return err
	}
	return fmt.Errorf("the move from shard %d to shard %d will be repeated: %w", m.From, m.To, err)
}

// transfer returns when the source holds the slots, and the target has logged all of their items.
func (c *coordinator) transfer(m *move) error {
	c.install(m.shards) // after a failure, the next messages fail too
	err := cmp.Or(c.openSession(&m.shards[0], &m.source, sourceKind, m.slots), c.openSession(&m.shards[1], &m.target, targetKind, m.slots))
	if m.highest = m.target.id; err == nil && c.maxSlots != 1 { // a single slot that diverges is held from the start
		err = c.copyItems(m)
	}
	c.retry(6*c.config.Wait, func() bool {
		if err != nil || !c.listed(m) {
			return true
		}
		if err = c.copyItems(m); len(c.queues[catalogLock]) > 1 {
			err = errPreempted
		}
		return err != nil
	})
	if err != nil {
		return err
	}
	if _, status := c.hold(m.shards[:1], m.slots); status != store.OK {
		return errorOf(status)
	}
	return c.copyItems(m)
}

// listed reports whether a listing is in progress on any shard. It makes new ones wait, or they could starve the move.
func (c *coordinator) listed(m *move) (listed bool) {
	for _, r := range c.callAll(c.catalog.Serving(), &message{kind: inspectKind, moving: true}) {
		listed, m.highest = listed || r.listed, max(m.highest, r.numbers.Position)
	}
	return listed
}

func (c *coordinator) openSession(to *Shard, s *session, k kind, slots *slot.Set) error {
	var r *reply
	c.retry(c.config.Wait, func() bool {
		r = c.call(to, &message{kind: k, slots: slots})
		return !backend.Again(r.status)
	})
	s.id = r.number
	return errorOf(r.status)
}

// copyItems copies batches until the source has no more. It reads one while the target logs the previous.
func (c *coordinator) copyItems(m *move) error {
	held, limit := c.closed != nil, m.Done+3*m.Total+16*int64(c.config.batchBytes())
	large := false
	for reading := c.startExport(m, large); ; {
		began := c.now()
		batch := c.finish(reading)
		switch {
		case batch.status == backend.ExportOverflow || m.Done > limit && !held:
			return errDiverges
		case batch.status != store.OK:
			return errorOf(batch.status)
		case c.flushes > 0:
			return errPreempted
		}
		m.numbers = batch.numbers
		writing := c.startImport(m, batch.data)
		if batch.more {
			reading = c.startExport(m, large)
		}
		if err := c.finishImport(m, batch.data, writing); err != nil {
			return err
		}
		m.Done += int64(len(batch.data))
		c.report(func(p *Progress) {
			p.Move, p.MovedBytes = new(m.Move), p.MovedBytes+uint64(len(batch.data))
			p.Move.Total = max(m.Total, m.Done)
		})
		if !batch.more {
			return nil
		}
		if !held {
			large = c.wantsLargeBatch(c.now() - began)
			c.pace(began, len(batch.data))
		}
	}
}

// wantsLargeBatch reports whether round trips alone keep ordinary batches below moveRate. Otherwise a large batch would
// only delay clients. The last batch, which took so long, must also show that a large one is far from its timeout.
func (c *coordinator) wantsLargeBatch(took time.Duration) bool {
	distant := c.latency > batchBytes*time.Second/moveRate
	return distant && c.roomy && largeBatch*took < c.config.Wait/4
}

func (c *coordinator) startExport(m *move, large bool) *call {
	batch := m.source.next(exportKind)
	batch.large = large
	return c.start(&m.shards[0], batch)
}

func (c *coordinator) startImport(m *move, block []byte) *call {
	batch := m.target.next(importKind)
	batch.data, batch.numbers = block, m.numbers
	return c.start(&m.shards[1], batch)
}

// finishImport sends the rest of a block for as long as the target's log is busy.
func (c *coordinator) finishImport(m *move, block []byte, writing *call) error {
	r := c.finish(writing)
	c.retry(c.config.Wait/2, func() bool {
		if backend.Again(r.status) {
			block = block[len(block)-int(min(r.number, uint64(len(block)))):]
			r = c.finish(c.startImport(m, block))
		}
		return !backend.Again(r.status)
	})
	return errorOf(r.status)
}

// pace waits until so many bytes are within moveRate.
func (c *coordinator) pace(began time.Duration, bytes int) {
	c.sleep(began + time.Duration(bytes)*time.Second/moveRate - c.now())
}
