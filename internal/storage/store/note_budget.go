package store

import (
	"sync"
	"unsafe"

	"weensydb/internal/storage/lock"
)

// Sessions have a budget beside the memory of the items, so that a full database still accepts stamped deletes. It is
// a share of the arena's limit, within these bounds in bytes.
const (
	noteShare                    = 32
	minNoteBudget, maxNoteBudget = 4 << 20, 64 << 20
)

// Sizes in bytes.
const (
	sessionCost  = 200     // of a session and its entry in the map
	outcomeCost  = 64      // of an outcome without its value, at most
	smallSession = 4 << 10 // A larger one gives its memory back with each batch.
)

// A noteBudget counts the memory of sessions. No session is ever evicted, so it refuses new ones instead. A user
// may have as much as remains free, and a connection a quarter of that, so neither can exhaust it. Batches grow
// only within half of the budget. Replays and moves are counted, but never refused.
type noteBudget struct {
	arena *Arena

	mu          sync.Mutex // It guards the rest, and is taken last.
	used        int
	users       map[lock.Owner]int
	connections map[uint32]int
	refused     uint64
}

type noteOwner struct {
	user       lock.Owner
	connection uint32 // 0 after a replay or a move
}

func (n *noteRecord) owner() noteOwner { return noteOwner{n.key.user, n.connection} }

func (s *session) size() int {
	return sessionCost + cap(s.notes)*int(unsafe.Sizeof(keptNote{})) + cap(s.results)
}

// admits reports whether the budget has room for the note p in the session s, which may be nil.
func (m *sessionTable) admits(s *session, p *pendingNote) bool {
	result := outcomeCost
	if tx := p.req.Tx; tx != nil {
		result *= max(1, len(tx.Requests))
	}
	switch {
	case s == nil:
		return m.budget.admitsOrCounts(p.owner(), sessionCost+result, false)
	case s.batch < p.batch:
		return result <= max(outcomeCost, cap(s.results)) || m.budget.admitsOrCounts(p.owner(), result, false)
	case len(s.notes) == cap(s.notes) || len(s.results)+result > cap(s.results):
		s.full = s.full && !p.req.Stamp.IsResent() || !m.budget.admitsOrCounts(p.owner(), s.charged+result, true)
	}
	return !s.full
}

func (b *noteBudget) admitsOrCounts(owner noteOwner, size int, grows bool) bool {
	admitted := b.admits(owner, size, grows)
	if !admitted {
		b.mu.Lock()
		b.refused++
		b.mu.Unlock()
	}
	return admitted
}

// admits reports whether owner may have size bytes more, for a new session or for a batch that grows.
func (b *noteBudget) admits(owner noteOwner, size int, grows bool) bool {
	limit := int(min(max(b.arena.Limit()/noteShare, minNoteBudget), maxNoteBudget))
	if grows {
		limit /= 2
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	free := limit - b.used
	return b.connections[owner.connection]+size <= free/4 && (owner.user == 0 || b.users[owner.user]+size <= free)
}

// charge replaces the charge of s.
func (b *noteBudget) charge(s *session, owner noteOwner, size int) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.addLocked(s.owner, -s.charged)
	b.addLocked(owner, size)
	s.owner, s.charged = owner, size
}

func (b *noteBudget) addLocked(owner noteOwner, size int) {
	b.used += size
	addShare(b.users, owner.user, size)
	addShare(b.connections, owner.connection, size)
}

func addShare[K comparable](shares map[K]int, owner K, size int) {
	shares[owner] += size
	if shares[owner] == 0 {
		delete(shares, owner)
	}
}

func (b *noteBudget) addStats(st *Stats) {
	b.mu.Lock()
	defer b.mu.Unlock()
	st.NoteBytes, st.RefusedStamps = int64(b.used), b.refused
}
