package store

import (
	"cmp"
	"maps"
	"slices"
	"sync/atomic"

	"weensydb/internal/base/lockcheck"
	"weensydb/internal/base/slot"
	"weensydb/internal/base/stamp"
	"weensydb/internal/storage/lock"
)

// SessionPages is the number of buckets of sessions. Each has its own lock, and is one step of a snapshot or a move.
const SessionPages = 64

// A session ends when graceSweeps sweeps have followed the one that found its deadline passed. That takes at least a
// minute even if the clock jumps forward, because a jump causes only one sweep.
const (
	sweepInterval = 15_000 // ms
	graceSweeps   = 4
)

// A sessionTable holds the sessions of stamped writes; see once.go. Each node ends them by itself, without a record.
// That is safe with any clocks, because no write is executed whose deadline is not after floor.
type sessionTable struct {
	// lead is how far the stamp clock is ahead of the Table's, in ms. It rises when the Table's clock is set back, or
	// when another shard is ahead. The stamp clock therefore keeps running, and is about the same on all shards.
	lead atomic.Int64
	// floor is the latest deadline of any session that has ended here, or in a Table whose state this one has received.
	floor atomic.Int64

	swept   atomic.Uint32 // It selects the bucket for the next Table.Sweep.
	budget  noteBudget
	buckets [SessionPages]sessionBucket
}

type sessionBucket struct {
	mu       lockcheck.Mutex // It guards the rest, and is held while a request of one of the sessions is executed.
	sessions map[sessionKey]*session
	recent   *session // that find has returned last, or nil
	swept    int64    // The last sweep was at this time of the stamp clock.
	pending  pendingNote
}

// A sessionKey includes the user, so that nobody can read or displace the results of another.
type sessionKey struct {
	user lock.Owner
	id   uint64
}

type session struct {
	key      sessionKey
	deadline int64 // the latest of any batch
	batch    uint32
	overdue  uint8      // counts the sweeps since the deadline
	refused  uint64     // the place of a write that the budget has refused, or 0
	notes    []keptNote // of the batch, by index
	results  []byte

	owner   noteOwner // of charged
	charged int
}

type keptNote struct {
	position, origin uint64 // as in noteRecord, but never 0
	index            uint32
	start, end       uint32 // of its result in session.results
	slot             uint16
}

func (m *sessionTable) init(arena *Arena) {
	m.budget = noteBudget{arena: arena, users: map[lock.Owner]int{}, connections: map[uint32]int{}}
	for i := range m.buckets {
		m.buckets[i].mu.SetRank(rankSessions)
	}
}

func (m *sessionTable) bucket(id uint64) *sessionBucket { return &m.buckets[id>>1%SessionPages] }

// time returns the time of the stamp clock for one of the Table's clock.
func (m *sessionTable) time(clock int64) int64 { return max(clock+m.lead.Load(), m.floor.Load()) }

// StampTime returns the time of the stamp clock, in ms. now is as for Clock.
func (t *Table) StampTime(now int64) int64 { return t.sessions.time(t.Clock(now)) }

// FollowStampTime advances the stamp clock to that of another shard, and returns StampTime. It ignores a small
// difference, or rounding would make the shards drive each other on.
func (s Shard) FollowStampTime(other, now int64) int64 {
	m := &s.t.sessions
	if lead := other - s.t.Clock(now); lead > m.lead.Load()+stamp.MaxSkew.Milliseconds()/2 {
		raise(&m.lead, lead)
	}
	return s.t.StampTime(now)
}

func raise(v *atomic.Int64, to int64) {
	for old := v.Load(); old < to && !v.CompareAndSwap(old, to); {
		old = v.Load()
	}
}

// find returns a session, or nil. The writes of a batch need only one lookup.
func (b *sessionBucket) find(key sessionKey) *session {
	if b.recent == nil || b.recent.key != key {
		b.recent = b.sessions[key]
	}
	return b.recent
}

// find returns where the note of a write is, or would be. s may be nil.
func (s *session) find(st *stamp.Stamp) (i int, found bool) {
	if s == nil || s.batch != st.Batch {
		return 0, false
	}
	return s.search(st.Index)
}

func (s *session) search(index uint32) (i int, found bool) {
	if n := len(s.notes); n == 0 || s.notes[n-1].index < index {
		return n, false
	}
	return slices.BinarySearchFunc(s.notes, index, func(n keptNote, index uint32) int { return cmp.Compare(n.index, index) })
}

// add merges n into its session s, which may be nil. The order of the calls does not matter. The caller holds b.mu.
func (m *sessionTable) add(b *sessionBucket, s *session, n *noteRecord, clock int64) {
	if s == nil {
		if b.sessions == nil {
			b.sessions = map[sessionKey]*session{}
		}
		s = &session{key: n.key}
		b.sessions[n.key] = s
	}
	if n.deadline > s.deadline {
		s.deadline, s.overdue = n.deadline, 0
	}
	if n.batch > s.batch {
		s.batch, s.notes, s.results = n.batch, s.notes[:0], s.results[:0]
		if s.charged > smallSession {
			s.notes, s.results = nil, nil
		}
	}
	if i, found := s.search(n.index); n.result != nil && n.batch == s.batch && !found {
		start := uint32(len(s.results))
		s.results = append(s.results, n.result...)
		kept := keptNote{n.position, cmp.Or(n.origin, n.position), n.index, start, uint32(len(s.results)), n.slot}
		s.notes = slices.Insert(s.notes, i, kept)
	}
	if size := s.size(); size != s.charged {
		m.budget.charge(s, n.owner(), size)
	}
	m.sweepLocked(b, clock)
}

// replay applies the Note of the record at position, which has that time.
func (m *sessionTable) replay(position uint64, e *Effect, clock int64) error {
	n, err := parseNote(e, position)
	if err != nil {
		return err
	}
	b := m.bucket(n.key.id)
	b.mu.Lock()
	defer b.mu.Unlock()
	m.merge(b, &n, clock)
	return nil
}

// merge applies a Note that was read. The caller holds b.mu.
func (m *sessionTable) merge(b *sessionBucket, n *noteRecord, clock int64) {
	raise(&m.lead, n.lead)
	if n.key.id == 0 {
		raise(&m.floor, n.deadline)
	} else {
		m.add(b, b.find(n.key), n, clock)
	}
}

// sweep ends the sessions of the next bucket whose time has come.
func (m *sessionTable) sweep(clock int64) {
	b := &m.buckets[m.swept.Add(1)%SessionPages]
	b.mu.Lock()
	defer b.mu.Unlock()
	m.sweepLocked(b, clock)
}

func (m *sessionTable) sweepLocked(b *sessionBucket, clock int64) {
	now := m.time(clock)
	if max(now-b.swept, b.swept-now) < sweepInterval {
		return
	}
	b.swept, b.recent = now, nil
	for key, s := range b.sessions { // The order does not affect the result.
		if s.deadline < now {
			s.overdue++
		}
		if s.overdue > graceSweeps {
			raise(&m.floor, s.deadline)
			m.budget.charge(s, s.owner, 0)
			delete(b.sessions, key)
		}
	}
}

// each calls f with each bucket, under its lock.
func (m *sessionTable) each(f func(*sessionBucket)) {
	for i := range m.buckets {
		m.buckets[i].mu.Lock()
		f(&m.buckets[i])
		m.buckets[i].mu.Unlock()
	}
}

// rewind drops the notes after the position last. A batch number stays, because its acknowledgement remains true.
func (m *sessionTable) rewind(last uint64) {
	m.each(func(b *sessionBucket) {
		for _, s := range b.sessions {
			s.notes = slices.DeleteFunc(s.notes, func(n keptNote) bool { return n.position > last })
		}
	})
}

// save passes a page of sessions to visit as records, with the notes that are wanted. lead is logged with them.
func (m *sessionTable) save(page int, lead int64, wanted func(*keptNote) bool, visit func(*Record)) {
	b := &m.buckets[page]
	b.mu.Lock()
	defer b.mu.Unlock()
	put := func(n *noteRecord) { visit(&Record{Effects: []Effect{n.effect()}}) }
	byID := func(a, b sessionKey) int { return cmp.Or(cmp.Compare(a.id, b.id), cmp.Compare(a.user, b.user)) }
	for _, key := range slices.SortedFunc(maps.Keys(b.sessions), byID) {
		s := b.sessions[key]
		r := noteRecord{key: key, batch: s.batch, deadline: s.deadline, lead: lead}
		for _, n := range s.notes {
			if wanted(&n) {
				r.index, r.slot, r.origin, r.result = n.index, n.slot, n.origin, s.results[n.start:n.end]
				put(&r)
			}
		}
		if r.result == nil {
			put(&r)
		}
	}
	if floor := m.floor.Load(); page == SessionPages-1 && floor != 0 { // It covers the sessions that the pages lack.
		put(&noteRecord{deadline: floor, lead: lead})
	}
}

// saveSessions gives the sink the sessions, with their notes up to the snapshot's position.
func (n *snapshot) saveSessions(m *sessionTable, lead int64) {
	position := n.image.Position
	included := func(n *keptNote) bool { return n.position <= position }
	for page := range SessionPages {
		saved := false
		m.save(page, lead, included, func(r *Record) {
			n.sink.Item(position, r)
			saved = true
		})
		if saved {
			n.sink.Await()
		}
	}
}

// ExportSessions appends a page of sessions to a block, with their notes in some slots, which must be held. A session
// without such notes is needed too, because its batch number refuses old copies.
func (s Shard) ExportSessions(block []byte, page int, slots *slot.Set) []byte {
	moves := func(n *keptNote) bool { return n.slot != NoSlot && slots.Has(int(n.slot)) }
	s.t.sessions.save(page, 0, moves, func(r *Record) { block = AppendItem(block, 0, r) })
	return block
}

// importNote logs and applies a Note of ExportSessions.
func (s Shard) importNote(e *Effect) Status {
	n, err := parseNote(e, 0)
	if err != nil {
		return Denied
	}
	b := s.t.sessions.bucket(n.key.id)
	b.mu.Lock() // A snapshot that includes the record must find the note.
	defer b.mu.Unlock()
	position, status := s.Log(nil, Effect{Kind: Silent}, *e)
	if status == OK {
		n.position = position
		s.t.sessions.merge(b, &n, s.t.clock.now())
	}
	return status
}
