// Package slowscan checks that a scan lets other goroutines run between its queries.
package slowscan

import (
	"runtime"
	"sync/atomic"
	"testing"
	"time"

	"weensydb/internal/backend"
)

const (
	queries   = 24                   // in a scan
	queryTime = 3 * time.Millisecond // more than any time slice
)

// A Backend answers scans itself, slowly and without items.
type Backend struct {
	backend.Backend
	otherRan         atomic.Bool
	answered, pauses atomic.Int32
}

// Query implements backend.Backend. It ends the scan with an error.
func (b *Backend) Query(q *backend.Query, t *backend.Ticket) bool {
	if !q.Row().Lists {
		return b.Backend.Query(q, t)
	}
	if b.otherRan.Load() {
		b.pauses.Add(1)
	}
	time.Sleep(queryTime)
	b.otherRan.Store(false)
	go b.otherRan.Store(true)
	q.More = true
	if b.answered.Add(1) == queries {
		q.Err = backend.ErrUnavailable
	}
	return true
}

// WantPauses runs scan, which queries b, on one processor. The test must not be parallel.
func (b *Backend) WantPauses(t *testing.T, scan func()) {
	t.Helper()
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(1))
	scan()
	if n := b.pauses.Load(); n < queries/4 { // the runtime may resume the scan first, or preempt it
		t.Errorf("the scan has paused %d times in %d queries", n, b.answered.Load())
	}
}
