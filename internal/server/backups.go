package server

import (
	"slices"
	"sync/atomic"
	"time"

	"weensydb/internal/backend"
	"weensydb/internal/backend/admission"
	"weensydb/internal/base/lockcheck"
)

// backups limits how many backups are sent at a time. Each holds a file descriptor, buffers outside
// the budget, and a snapshot file that cannot be deleted until the client has read it.
//
// The others wait. As in admission, the newest and the oldest waiter alternate, so that a client
// can pass a backlog of stalled ones.
type backups struct {
	sent atomic.Uint64 // bytes, of all backups

	mu      lockcheck.Mutex // guards the rest
	running []*Transfer
	waiting []*Transfer // oldest first
	newest  bool        // whether the newest or the oldest waiter is next
	ticking bool
}

const (
	maxBackups = 4

	// backupInterval is how often a stalled backup is looked for while others wait.
	backupInterval = 100 * time.Millisecond

	errManyBackups = "SERVER_ERROR no snapshot: too many backups in progress"
)

func (e *env) snapshot(t *Transfer) {
	e.Backend.Snapshot(backend.Transfer{WithBytes: t.WithBytes, Unsized: t.Unsized, Receiver: t})
}

// startBackup passes t to the backend, now or when another backup has ended.
func (e *env) startBackup(t *Transfer) {
	t.ended = func() { e.endBackup(t) }
	b := &e.backups
	b.mu.Lock()
	if len(b.running) < maxBackups {
		b.running = append(b.running, t)
		b.mu.Unlock()
		e.snapshot(t)
		return
	}
	defer b.mu.Unlock()
	t.queued.Store(true)
	b.waiting = append(b.waiting, t)
	if !b.ticking {
		b.ticking = true
		time.AfterFunc(backupInterval, e.tickBackups)
	}
}

// endBackup gives the place of t, if it still has one, to a waiter.
func (e *env) endBackup(t *Transfer) {
	b := &e.backups
	b.mu.Lock()
	place := slices.Index(b.running, t)
	if place < 0 || len(b.waiting) == 0 {
		b.running = slices.DeleteFunc(b.running, func(r *Transfer) bool { return r == t })
		b.mu.Unlock()
		return
	}
	i := 0
	if b.newest = !b.newest; b.newest {
		i = len(b.waiting) - 1
	}
	next := b.waiting[i]
	b.running[place], b.waiting = next, slices.Delete(b.waiting, i, i+1)
	next.queued.Store(false)
	b.mu.Unlock()
	e.snapshot(next)
}

// withdraw removes t from the queue, and reports whether it was waiting.
func (b *backups) withdraw(t *Transfer) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	if !t.queued.Swap(false) {
		return false
	}
	b.waiting = slices.DeleteFunc(b.waiting, func(w *Transfer) bool { return w == t })
	return true
}

// tickBackups repeats as long as a backup waits.
func (e *env) tickBackups() {
	e.reclaimBackup(time.Now())
	b := &e.backups
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.ticking = len(b.waiting) > 0; b.ticking {
		time.AfterFunc(backupInterval, e.tickBackups)
	}
}

// reclaimBackup cancels the backup that has stalled longest, if another waits and its grace period
// is over. That is admission.ReaderGrace, or as little as admission.StallGrace if there is a backlog.
func (e *env) reclaimBackup(now time.Time) {
	b := &e.backups
	b.mu.Lock()
	running, waiting := slices.Clone(b.running), len(b.waiting)
	b.mu.Unlock()
	if waiting == 0 {
		return
	}
	grace := min(max(maxBackups*admission.BacklogGrace/time.Duration(waiting), admission.StallGrace), admission.ReaderGrace)
	var stalled *Transfer
	oldest := now.Add(-grace)
	for _, t := range running {
		if since, ok := t.blockedSince(); ok && since.Before(oldest) {
			stalled, oldest = t, since
		}
	}
	if stalled != nil {
		e.Gate.Reclaimed[admission.StallReply].Add(1)
		stalled.cancel()
	}
}
