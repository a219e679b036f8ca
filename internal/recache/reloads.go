package recache

import (
	"hash/maphash"
	"sync"
	"time"
)

// Reloads times the reloads of stale items. A placeholder expires, but a server keeps the mark of a won
// item for as long as the item, even if the winner has died or never got its reply.
//
// It is a hash table without chaining, so a collision forgets a reload. Its methods may be called concurrently.
type Reloads struct {
	mu    sync.Mutex // guards slots
	slots [1024]reload
}

type reload struct {
	id    uint64 // hash of the key and the CAS token
	began time.Time
}

var seed = maphash.MakeSeed()

func (t *Reloads) slot(key string, cas uint64) (slot *reload, id uint64) {
	id = maphash.String(seed, key) ^ maphash.Comparable(seed, cas)
	return &t.slots[id%uint64(len(t.slots))], id
}

// Observe notes that an item is being reloaded. first reports whether that was unknown. overdue reports
// whether it has taken longer than limit, and then the time starts again.
func (t *Reloads) Observe(key string, cas uint64, limit time.Duration) (first, overdue bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	slot, id := t.slot(key, cas)
	first = slot.id != id
	overdue = !first && time.Since(slot.began) > limit
	if first || overdue {
		*slot = reload{id, time.Now()}
	}
	return first, overdue
}

// Forget notes that the reload of an item has ended.
func (t *Reloads) Forget(key string, cas uint64) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if slot, id := t.slot(key, cas); slot.id == id {
		*slot = reload{}
	}
}
