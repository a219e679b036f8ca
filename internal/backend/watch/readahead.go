package watch

import (
	"sync"
	"time"
)

// readAheadShare is the part of the Budget that all ReadAheads of a Cache may take: an eighth.
const readAheadShare = 8

// A ReadAhead is optional memory with which one watch receives small events ahead of its consumer. Only the
// goroutine of that watch calls its methods.
type ReadAhead struct {
	Cache *Cache
	size  int64
	timer *time.Timer

	mu      sync.Mutex // guards the rest, and size during Deliver
	drop    func()     // of the Deliver in progress, or nil
	since   time.Time  // when that began
	dropped bool
}

// Resize changes the memory to size bytes, and reports whether that was possible. Less always is.
func (r *ReadAhead) Resize(size int64) bool {
	c, more := r.Cache, size-r.size
	if more == 0 {
		return true
	}
	total := c.readAhead.Add(more)
	if more < 0 {
		c.budget.Refund(-more)
	} else if total > c.budget.Limit()/readAheadShare || !c.budget.Borrow(more) {
		c.readAhead.Add(-more)
		return false
	}
	r.size = size
	return true
}

// Deliver runs consume. If that stalls while others may need the memory, another goroutine calls drop, which
// releases the events that were read ahead. Deliver then returns ErrSlow, which must end the watch.
func (r *ReadAhead) Deliver(consume, drop func()) error {
	if r.size == 0 {
		consume()
		return nil
	}
	r.mu.Lock()
	r.drop, r.since = drop, time.Now()
	if r.timer == nil {
		r.timer = time.AfterFunc(MaxStall, r.reclaim)
	} else {
		r.timer.Reset(MaxStall)
	}
	r.mu.Unlock()

	consume()

	r.mu.Lock()
	defer r.mu.Unlock()
	r.drop = nil
	r.timer.Stop()
	if r.dropped {
		return ErrSlow
	}
	return nil
}

func (r *ReadAhead) reclaim() {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.drop == nil || time.Since(r.since) < MaxStall { // that Deliver has returned
		return
	}
	c := r.Cache
	plentiful := c.readAhead.Load() <= c.budget.Limit()/readAheadShare/2 && !c.budget.Exhausted()
	if plentiful {
		r.timer.Reset(MaxStall)
		return
	}
	r.drop()
	r.Resize(0)
	r.dropped = true
}
