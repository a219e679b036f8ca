package recache

import (
	"sync"
	"time"
)

// Reloads times the reloads of stale items. A placeholder expires, but a server keeps the mark of a won
// item for as long as the item, even if the winner has died or never got its reply.
//
// Its methods may be called concurrently.
type Reloads struct {
	mu    sync.Mutex // guards began
	began map[reload]time.Time
}

type reload struct {
	key string
	cas uint64
}

// maxReloads is the size at which all entries are dropped, since those of other processes' reloads never end.
const maxReloads = 4096

// Observe notes that an item is being reloaded. first reports whether that was unknown. overdue reports
// whether it has taken longer than limit, and then the time starts again.
func (t *Reloads) Observe(key string, cas uint64, limit time.Duration) (first, overdue bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	began, known := t.began[reload{key, cas}]
	if known && time.Since(began) <= limit {
		return false, false
	}
	if t.began == nil || len(t.began) == maxReloads {
		t.began = map[reload]time.Time{}
	}
	t.began[reload{key, cas}] = time.Now()
	return !known, known
}

// Forget notes that the reload of an item has ended.
func (t *Reloads) Forget(key string, cas uint64) {
	t.mu.Lock()
	defer t.mu.Unlock()
	delete(t.began, reload{key, cas})
}
