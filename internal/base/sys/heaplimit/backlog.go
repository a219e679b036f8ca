package heaplimit

import (
	"runtime/debug"
	"sync/atomic"
)

var backlogs atomic.Int64 // the sum of all Backlogs

// A Backlog counts long-lived bytes in the Go heap that have no pointers. By default, the heap grows by its
// live size between two collections. A backlog adds almost nothing to the work of a collection, so it adds
// only a small part of its size to that growth. Other memory without pointers, such as buffers, counts in
// full, because it indicates a high rate of allocation.
//
// The zero value is empty. A Backlog is safe for concurrent use.
type Backlog struct{ bytes atomic.Int64 }

// Set replaces the count. The owner must set it to 0 when it drops the memory.
func (b *Backlog) Set(bytes int64) {
	if b.bytes.Load() != bytes {
		backlogs.Add(bytes - b.bytes.Swap(bytes))
	}
}

// Backlogs returns the sum of all Backlogs, in bytes.
func Backlogs() int64 { return backlogs.Load() }

const (
	defaultPercent = 100     // of GOGC
	backlogShare   = 32      // The heap may grow by one part in so many of a backlog.
	minGrowth      = 4 << 20 // the runtime's smallest heap goal
)

// percent returns the value of GOGC for a heap that includes a backlog of so many bytes.
func (u usage) percent(backlog int64) int {
	all := max(u.live+u.stacks, 1)
	backlog = min(backlog, u.live) // It may have grown since the collection.
	growth := max(all-backlog+backlog/backlogShare, minGrowth)
	return int(min((100*growth+all-1)/all, defaultPercent))
}

// setPercent sets the collector's percentage, unless GOGC does. The caller holds mu.
func (l *Limiter) setPercent(percent int) {
	if !l.hasGOGC && l.percent != percent {
		l.percent = percent
		debug.SetGCPercent(percent)
	}
}

// pace sets the collector's percentage. It runs only after a collection, when the live heap is known.
func (l *Limiter) pace() {
	l.mu.Lock()
	defer l.mu.Unlock()
	if current.Load() == l {
		l.setPercent(l.gauge.read().percent(Backlogs()))
	}
}
