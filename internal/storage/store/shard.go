package store

import (
	"bytes"
	"maps"
	"slices"
	"strings"

	"weensydb/internal/base/slot"
)

// A Shard is a Table as one part of a larger database. Only a cluster uses it.
//
// An annotation is a named value beside the items. It is logged and kept in snapshots, and neither
// expires nor is flushed. The cluster limits their number, so they do not count against the memory limit.
type Shard struct{ t *Table }

// Shard returns t as a Shard. Nothing changes until Restrict is called.
func (t *Table) Shard() Shard { return Shard{t} }

// An Access says which requests a Shard executes. The others end with Elsewhere, as do all that need
// the coordinator: Flush, Advance, and prepared transactions that are not Coordinated.
type Access struct {
	Owned   *slot.Set // listings skip the items of other slots
	Spanned *slot.Set // for transactions with a Span: those of Owned that are not held
	Served  *slot.Set // for all other requests
	Locks   bool      // it has the locks, mailboxes and receipts

	// Closed refuses all requests for items, and those for locks and mailboxes that are not Coordinated. That includes
	// waiters, when their turn comes. Items can still be imported and evicted.
	Closed bool
}

// Restrict sets the Access, which is not logged. No request uses the former one when it returns.
func (s Shard) Restrict(a *Access) {
	s.t.lockAll()
	s.t.access.Store(a)
	s.t.unlockAll()
	s.t.sessions.each(func(*sessionBucket) {}) // A stamped write reads the Access under that lock too.
}

// closed implements lockHost.
func (t *Table) closed() bool {
	a := t.access.Load()
	return a != nil && a.Closed
}

// Without an Access, a Table owns and serves everything.
func (a *Access) serves(key []byte) bool { return a == nil || !a.Closed && a.Served.HasKey(key) }
func (a *Access) evicts(key []byte) bool { return a == nil || a.Served.HasKey(key) }
func (a *Access) owns(key []byte) bool   { return a == nil || a.Owned.HasKey(key) }

// refuses reports whether a shard must not execute req, whatever its keys are. Keys are checked later,
// under the locks of their stripes.
func (a *Access) refuses(req *Request) bool {
	if a == nil {
		return false
	}
	switch req.Op.Properties().Scope {
	case ScopeLocks:
		return !a.Locks
	case ScopeDatabase, ScopeUndefined:
		return !req.Coordinated
	}
	return false
}

// The names of the coordinator's promises begin with these. No client's name has a space.
const (
	// BriefPromise waits for no client. A request for one of its keys ends with Elsewhere and a Holder.
	BriefPromise = " t"
	// ClientPromise is a part of a transaction that a client has prepared.
	ClientPromise = " p"
)

func coordinated(name string) bool { return strings.HasPrefix(name, " ") }

// A skipper is a Log whose numbers can have gaps.
type skipper interface {
	Skip(position, nextID uint64)
	UnusedID() uint64
}

// Numbers are the counters that must not go back when a key moves to another Shard.
type Numbers struct {
	Position uint64
	NextID   uint64
	Expiry   int64 // the latest expiry time that has taken effect
}

// Numbers returns the present ones. The Log must be that of a cluster, as for Skip.
func (s Shard) Numbers() Numbers {
	return Numbers{s.t.latest(), s.t.log.(skipper).UnusedID(), s.t.LastExpiry()}
}

// Skip makes the next record follow n.
func (s Shard) Skip(n Numbers) {
	s.t.log.(skipper).Skip(n.Position, n.NextID)
	s.t.clock.advance(n.Expiry)
}

// FlushDue returns when the delayed flush happens, or 0.
func (s Shard) FlushDue() int64 { return s.t.flushDue.Load() }

// Floor returns the position of the last flush.
func (s Shard) Floor() uint64 { return s.t.floor.Load() }

// Annotation returns the effect that sets an annotation, or removes it if value is empty.
func Annotation(key string, value []byte) Effect {
	return Effect{Kind: Annotate, Key: []byte(key), parts: [2]piece{raw(value)}}
}

// Log logs and applies one record, whose effects have the kinds Annotate, FlushIt, FlushAt or Silent.
// allowed is Result.Allowed.
func (s Shard) Log(allowed func() bool, effects ...Effect) (position uint64, status Status) {
	return s.LogFor(&Request{}, allowed, effects)
}

// LogFor is Log for the effects of req, a Flush. If that has a stamp, its rules apply.
func (s Shard) LogFor(req *Request, allowed func() bool, effects []Effect) (position uint64, status Status) {
	t := s.t
	log := func(_ *Request, res *Result) {
		t.locks.mu.Lock()
		defer t.locks.mu.Unlock()
		t.appendMu.Lock()
		defer t.appendMu.Unlock()
		res.Now = t.clock.now()
		if t.logResultLocked(res, effects) {
			res.Position = t.last
		}
	}
	res := &Result{Now: t.clock.now(), Allowed: allowed}
	if req.Stamp.Session != 0 {
		t.executeOnce(req, res, log)
	} else {
		log(req, res)
	}
	return res.Position, res.Status
}

// logResultLocked is logLocked for a request that has no room in the log yet. If it reports false, res has the reason.
func (t *Table) logResultLocked(res *Result, effects []Effect) bool {
	if res.note != nil {
		effects = append(slices.Clip(effects), res.note.ofResult(res))
	}
	room, ok := t.reserve(res, effects, 0)
	if !ok {
		return false
	}
	t.logLocked(room, &res.record)
	res.Logged = t.last
	if res.note != nil {
		res.note.position = t.last
	}
	return true
}

// logLocked appends a record without items, and applies its flushes and annotations. The caller holds appendMu,
// and also t.locks.mu if there are annotations.
func (t *Table) logLocked(room Reservation, record *Record) {
	effects := record.Effects
	t.last = t.log.Append(room, record)
	for i := range effects {
		if e := &effects[i]; e.Kind == FlushIt || e.Kind == FlushAt {
			t.applyFlush(e, t.last)
		}
	}
	t.locks.annotate(effects, t.last)
	t.notify(effects)
}

// annotate applies the annotations among effects. The caller holds m.mu.
func (m *lockManager) annotate(effects []Effect, position uint64) {
	for i := range effects {
		e := &effects[i]
		if e.Kind != Annotate {
			continue
		}
		m.noteAnnotation(e.Key, position)
		if e.ValueLen() == 0 {
			delete(m.annotations, string(e.Key))
		} else {
			m.annotations[string(e.Key)] = bytes.Clone(e.parts[0].bytes)
		}
	}
}

// Annotation returns a value, which must not be modified, or nil.
func (s Shard) Annotation(key string) []byte { return s.t.locks.annotation(key) }

func (m *lockManager) annotation(key string) []byte {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.annotations[key]
}

// Annotations returns all keys, in order.
func (s Shard) Annotations() []string { return s.t.locks.annotationKeys() }

func (m *lockManager) annotationKeys() []string {
	m.mu.Lock()
	defer m.mu.Unlock()
	return slices.Sorted(maps.Keys(m.annotations))
}

// annotations gives each annotation as a record.
func (s *Sink) annotations(position uint64, all map[string][]byte) {
	for _, key := range slices.Sorted(maps.Keys(all)) {
		s.Await()
		s.Item(position, &Record{Effects: []Effect{Annotation(key, all[key])}})
	}
}

// Promise returns the position of an open promise, or 0, and the annotation that its commit sets, if any.
func (s Shard) Promise(name string) (position uint64, key string, value []byte) {
	s.t.locks.mu.Lock()
	defer s.t.locks.mu.Unlock()
	p := s.t.locks.prepared(name)
	if p == nil {
		return 0, "", nil
	}
	if len(p.effects) > 1 && p.effects[1].Kind == Annotate {
		key, value = string(p.effects[1].Key), p.effects[1].parts[0].bytes
	}
	return p.Position, key, value
}
