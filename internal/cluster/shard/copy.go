package shard

import (
	"bytes"
	"cmp"
	"sync"
	"time"

	"weensydb/internal/backend"
	"weensydb/internal/base/slot"
	"weensydb/internal/storage/store"
)

// Limits of the work for one message, which delays the clients of a shard.
const (
	batchBytes = 512 << 10
	batchItems = 32 << 10 // that are examined

	largeBatch = 4 // multiplies both if the message asks for it; see coordinator.wantsLargeBatch

	// largeBatchMemory is the least memory limit with which a node has room for the copies of large batches.
	largeBatchMemory = 256 << 20
)

// maxChanged limits the memory for the keys that have changed during a move, in bytes.
const maxChanged, changedOverhead = 2 << 20, 64

func (c *Config) batchBytes() int { return cmp.Or(c.BatchBytes, batchBytes) }

// batchLimits returns the bytes and the number of examined items at which the work for m ends.
func (c *Config) batchLimits(m *message) (limit, items int) {
	if m.large {
		return largeBatch * c.batchBytes(), largeBatch * batchItems
	}
	return c.batchBytes(), batchItems
}

// A session is one side of a move. It is not logged, so it ends with its Leader.
type session struct {
	id, batch uint64
	slots     *slot.Set
}

// continues reports whether m is the next message or the rest of the last one, and counts it.
func (s *session) continues(m *message) bool {
	if m.resumed {
		return m.session == s.id && m.batch == s.batch
	}
	if m.session != s.id || m.batch != s.batch+1 {
		return false
	}
	s.batch++
	return true
}

// handleMove answers the messages that copy or remove items.
func (p *participant) handleMove(m *message) (r reply) {
	p.moveMu.Lock()
	defer p.moveMu.Unlock()
	switch {
	case m.kind == sourceKind:
		if r.number, r.status = p.table.Log(nil, emptyRecord); r.status == store.OK {
			p.exporter = &exporter{session: session{id: r.number, slots: m.slots}, queued: map[string]bool{}}
			p.table.Track(p.exporter.note)
		}
	case m.kind == targetKind && p.tidying.clean && p.importer == nil && !p.owned.Overlaps(m.slots):
		if r.number, r.status = p.table.Log(nil, emptyRecord); r.status == store.OK {
			p.importer = &session{id: r.number, slots: m.slots}
		}
	case m.kind == exportKind && p.exporter != nil && p.exporter.continues(m):
		limit, items := p.config.batchLimits(m)
		return p.exporter.export(p.table, limit, items, p.hold != nil)
	case m.kind == importKind && p.importer != nil && p.importer.continues(m):
		return p.importBatch(m, p.importer.slots)
	case m.kind == loadKind && p.hold == nil:
		p.loadingUntil.Store(int64(p.config.Now() + loadRest*p.config.Wait))
		return p.importBatch(m, p.owned)
	case m.kind == resendKind && p.hold == nil:
		r.status = p.resend(m)
	case m.kind == emptyKind && p.hold != nil:
		r.status = p.checkEmpty()
	case m.kind == tidyKind && p.importer == nil:
		return p.tidy(p.config.batchLimits(m))
	default:
		r.status = store.Elsewhere
	}
	return r
}

// endMove discards the state of a move after a new catalog is installed. It restarts the tidying if the
// Table may now have items to remove. before is what the shard owned under the previous catalog.
func (p *participant) endMove(before *slot.Set, flushed bool) {
	changedDuringScan := !p.tidying.clean && *before != *p.owned
	lostSlots := before.Without(p.owned).Len() > 0
	importAborted := p.importer != nil && !p.owned.Overlaps(p.importer.slots)
	if flushed || changedDuringScan || lostSlots || importAborted {
		p.tidying = tidying{}
	}
	p.tidying.validUntil = 0
	p.exporter, p.importer = nil, nil
	p.table.Track(nil)
}

func (p *participant) importBatch(m *message, slots *slot.Set) reply {
	p.follow(m.numbers)
	_, status := p.table.Log(nil, emptyRecord) // for the numbers, even if the batch is empty
	rest := m.data
	if status == store.OK {
		rest, status = p.table.Import(rest, slots.HasKey)
	}
	return reply{status: status, number: uint64(len(rest))}
}

// An exporter reads the items of some slots. It takes the keys that have changed before those that a scan has found.
type exporter struct {
	session
	place uint32
	found bytes.Buffer // keys from before place, each after its length

	sessionPage int // is the next one

	mu      sync.Mutex // guards the rest; taken under the Table's locks
	queue   []string
	queued  map[string]bool
	bytes   int
	failure store.Status
}

// note is the function of store.Shard.Track.
func (e *exporter) note(key []byte) {
	if key != nil && !e.slots.HasKey(key) {
		return
	}
	e.mu.Lock()
	defer e.mu.Unlock()
	switch {
	case key == nil:
		e.failure = store.Elsewhere
	case e.bytes > maxChanged:
		e.failure = backend.ExportOverflow
	case !e.queued[string(key)]:
		k := string(key)
		e.queue, e.queued[k], e.bytes = append(e.queue, k), true, e.bytes+len(k)+changedOverhead
	}
}

// take returns the next key, or "". A change after that queues the key again.
func (e *exporter) take() (key string, failure store.Status) {
	e.mu.Lock()
	defer e.mu.Unlock()
	if len(e.queue) > 0 {
		key, e.queue = e.queue[0], e.queue[1:]
		e.bytes -= len(key) + changedOverhead
		delete(e.queued, key)
	}
	return key, e.failure
}

// export returns the next batch. The sessions of stamps come last, once the slots are held and their notes are complete.
func (e *exporter) export(table store.Shard, limit, items int, held bool) (r reply) {
	r.data = make([]byte, 0, limit+limit/16)
	for examined := 0; len(r.data) < limit && examined < items; {
		switch key, failure := e.take(); {
		case failure != store.OK:
			return reply{status: failure}
		case key != "":
			r.data = table.Export(r.data, []byte(key))
		case e.found.Len() > 0:
			length := e.found.Next(1)[0]
			r.data = table.Export(r.data, e.found.Next(int(length)))
		case e.place == store.EndPlace && held && e.sessionPage < store.SessionPages:
			r.data = table.ExportSessions(r.data, e.sessionPage, e.slots)
			e.sessionPage++
		case e.place == store.EndPlace:
			return r
		default:
			e.place = table.Keys(e.place, func(key []byte, _ int) {
				examined++
				if e.slots.HasKey(key) {
					e.found.WriteByte(byte(len(key)))
					e.found.Write(key)
				}
			})
		}
	}
	r.more = true
	return r
}

// removalShare divides the bytes of a batch for removals, which are short, but take as long to apply as items.
const removalShare = 8

// tidying is a scan that removes unowned items, and measures the slots. The zero value has not begun.
type tidying struct {
	swept      bool // no flushed item counts in the statistics
	clean      bool // a scan has ended
	place      uint32
	removals   []byte // a block that is still to be imported
	sizes      *[slot.Count]int64
	validUntil time.Duration // of the sizes
}

func (p *participant) tidy(limit, items int) (r reply) {
	t := &p.tidying
	if !t.swept {
		_, dead := p.config.Table.Sweep(0, store.Buckets, batchItems)
		if t.swept = dead < batchItems/8; !t.swept {
			return reply{more: true}
		}
	}
	if t.sizes == nil || t.place == store.EndPlace && t.clean && p.config.Now() >= t.validUntil {
		t.place, t.sizes = 0, new([slot.Count]int64)
	}
	for examined := 0; t.place < store.EndPlace && examined < items && len(t.removals) < limit/removalShare; {
		t.place = p.table.Keys(t.place, func(key []byte, size int) {
			examined++
			if s := slot.Of(key); p.owned.Has(s) {
				t.sizes[s] += int64(size)
			} else {
				t.removals = p.table.AppendRemoval(t.removals, key)
			}
		})
		t.validUntil = p.config.Now() + p.config.Wait/5
	}
	t.removals, r.status = p.table.Import(t.removals, func(key []byte) bool { return !p.owned.HasKey(key) })
	if r.more = t.place < store.EndPlace || len(t.removals) > 0; !r.more {
		t.clean = true
		for s, total := range t.sizes {
			if total > 0 {
				r.sizes = append(r.sizes, size{s, total})
			}
		}
	}
	return r
}
