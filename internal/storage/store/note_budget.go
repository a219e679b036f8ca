package store

import (
	"sync"
	"sync/atomic"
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
// may have as much as remains free, and a connection a quarter of that, so neither can exhaust it. Large batches grow
// only within half of the budget, unless they are resent. Replays and moves are counted, but never refused.
type noteBudget struct {
	arena   *Arena
	refused atomic.Uint64

	mu          sync.Mutex // It guards the rest, and is taken last.
	used        int
	users       map[lock.Owner]int
	connections map[uint32]int
}

type noteOwner struct {
	user       lock.Owner
	connection uint32 // 0 after a replay or a move
}

func (n *noteRecord) owner() noteOwner { return noteOwner{n.key.user, n.connection} }

func (s *session) size() int {
	return sessionCost + cap(s.notes)*int(unsafe.Sizeof(keptNote{})) + cap(s.results)
}

// admits reports whether the budget has room for the note p in the session s, which may be nil. Once it has refused a
// write, it refuses the rest of the batch until it has admitted that one, so that they keep their order.
func (m *sessionTable) admits(s *session, p *pendingNote) bool {
	result := outcomeCost
	if tx := p.req.Tx; tx != nil {
		result *= max(1, len(tx.Requests))
	}
	place := uint64(p.batch)<<32 | uint64(p.index)
	admitted := true
	switch {
	case s == nil:
		admitted = m.budget.admits(p, sessionCost+result)
	case s.refused>>32 == place>>32 && s.refused != 0 && s.refused < place:
		admitted, place = false, s.refused
	case s.batch < p.batch && result <= max(outcomeCost, cap(s.results)): // It replaces the previous batch.
	case len(s.notes) == cap(s.notes) || len(s.results)+result > cap(s.results):
		admitted = m.budget.admits(p, s.charged+result) // The slices double.
	}

	if s != nil {
		s.refused = bitIf(!admitted, place)
	}
	if !admitted {
		m.budget.refused.Add(1)
	}
	return admitted
}

// admits reports whether the owner of p may have size bytes more.
func (b *noteBudget) admits(p *pendingNote, size int) bool {
	limit := int(min(max(b.arena.Limit()/noteShare, minNoteBudget), maxNoteBudget))
	if size > smallSession && !p.req.Stamp.IsResent() {
		limit /= 2
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	free := limit - b.used
	return b.connections[p.connection]+size <= free/4 && (p.key.user == 0 || b.users[p.key.user]+size <= free)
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
	st.NoteBytes, st.RefusedStamps = int64(b.used), b.refused.Load()
}
