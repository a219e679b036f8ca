package store

import (
	"fmt"
	"slices"

	"weensydb/internal/storage/arena"
)

// An Eviction is a policy that says which items a full Table with a log may delete to free memory.
type Eviction uint8

// The numbers are sent between the nodes of a cluster, so they never change.
const (
	EvictNone     Eviction = 0 // writes are refused instead
	EvictExpiring Eviction = 1 // items that have an expiry time
	EvictAny      Eviction = 2 // all items
)

var evictionNames = []string{EvictNone: "none", EvictExpiring: "expiring", EvictAny: "any"}

// String returns "none", "expiring" or "any".
func (e Eviction) String() string {
	if int(e) >= len(evictionNames) {
		return fmt.Sprintf("Eviction(%d)", e)
	}
	return evictionNames[e]
}

// MarshalText returns the name of e.
func (e Eviction) MarshalText() ([]byte, error) { return []byte(e.String()), nil }

// UnmarshalText is the inverse of MarshalText.
func (e *Eviction) UnmarshalText(text []byte) error {
	i := slices.Index(evictionNames, string(text))
	if i < 0 {
		return fmt.Errorf("invalid eviction policy %.40q: must be none, expiring or any", text)
	}
	*e = Eviction(i)
	return nil
}

// covers reports whether e allows the eviction of an item with an expiry time, which may be Never.
func (e Eviction) covers(expiry int64) bool {
	return e == EvictAny || e == EvictExpiring && expiry != Never
}

// SetEviction sets the policy, which is EvictNone at first and is not logged. Only a request that
// lacks memory evicts, and each eviction is logged as a delete before it takes effect. Replay, Apply
// and Sweep never evict. A Table with Options.Evict ignores the call.
//
// If the data exceeds the memory limit, now or after SetLimit, a request frees at most twice what it
// takes. A lower limit therefore causes no burst of evictions.
func (t *Table) SetEviction(policy Eviction) {
	if !t.evictor.setPolicy(policy) {
		return
	}
	for i := range t.stripes {
		t.arena.AllowDebt(true) // the ghosts of a full Table add to its debt
		t.arena.Grow(arena.MinReserve)
		s := &t.stripes[i]
		s.mu.Lock()
		s.resizeGhosts(t)
		s.unlock(t)
	}
	t.arena.AllowDebt(policy != EvictNone)
}

// evictable returns how many bytes of items a policy covers.
func (l *stripeMemory) evictable(policy Eviction) int64 {
	switch policy {
	case EvictAny:
		return l.live()
	case EvictExpiring:
		return l.expiring
	}
	return 0
}
