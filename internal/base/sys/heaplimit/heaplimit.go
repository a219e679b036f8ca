// Package heaplimit keeps the Go heap and the arenas of a server process within one target.
//
// The garbage collector's limit is the target minus the memory that the arenas hold. It is set
// again whenever an arena changes and after each collection, so an idle process does no work.
// Unless GOGC is set, the package also lowers the collector's percentage for a Backlog.
// Without Start, the package only counts: a program that embeds the database owns its collector.
package heaplimit

import (
	"os"
	"runtime"
	"runtime/debug"
	"sync"
	"sync/atomic"
	"time"

	"weensydb/internal/base/chans"
)

var (
	external atomic.Int64 // resident bytes outside the Go heap
	current  atomic.Pointer[Limiter]
)

// maxPause is how long one call of Grow waits for a collection. It slows an arena that grows by
// 2 MiB at a time to 100 MiB/s, and does not block requests for all of a long collection.
const maxPause = 20 * time.Millisecond

// Grow reports that n more bytes outside the Go heap are about to become resident. If the heap
// occupies that memory, Grow has its garbage returned to the system, and may block for maxPause.
func Grow(n int64) {
	external.Add(n)
	l := current.Load()
	if l == nil {
		return
	}
	if collected := l.grow(n); collected != nil {
		chans.ClosedWithin(collected, maxPause)
	}
}

// Shrink reports that n bytes outside the Go heap were returned to the system.
func Shrink(n int64) {
	external.Add(-n)
	if l := current.Load(); l != nil {
		l.update()
	}
}

// Discard reports that an object of n bytes in the Go heap has become garbage, and returns its memory
// to the system. It leaves the object to a regular collection if the headroom covers it, or if
// a collection would take long and the process is within its target.
func Discard(n int64) {
	l := current.Load()
	if l == nil || !l.mustCollect(n) {
		return
	}
	debug.FreeOSMemory()
	l.update()
}

// External returns the bytes that Grow has reported and Shrink has not.
func External() int64 { return external.Load() }

// A Limiter sets the garbage collector's limit. A process has at most one at a time.
type Limiter struct {
	ceiling int64 // the collector's limit before Start, from GOMEMLIMIT
	hasGOGC bool

	mu        sync.Mutex // guards the rest
	target    int64
	percent   int // the collector's, unless hasGOGC
	gauge     gauge
	grown     int64         // by the arenas, since the last forced collection began
	collected chan struct{} // closed when the forced collection ends; nil if none is running
}

// Start begins to keep the process within target bytes. GOMEMLIMIT still applies where it is lower.
func Start(target int64) *Limiter {
	l := &Limiter{ceiling: debug.SetMemoryLimit(-1), gauge: newGauge()}
	l.hasGOGC, l.percent = os.Getenv("GOGC") != "", defaultPercent
	if previous := current.Swap(l); previous != nil {
		l.ceiling = previous.ceiling
		previous.mu.Lock()
		previous.setPercent(defaultPercent)
		previous.mu.Unlock()
	}
	l.SetTarget(target)
	l.updateAfterCollection()
	return l
}

// Stop restores the collector's settings.
func (l *Limiter) Stop() {
	l.mu.Lock()
	defer l.mu.Unlock()
	if current.CompareAndSwap(l, nil) {
		debug.SetMemoryLimit(l.ceiling)
		l.setPercent(defaultPercent)
	}
}

// SetTarget changes the target, in bytes.
func (l *Limiter) SetTarget(target int64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.target = target
	l.apply()
}

func (l *Limiter) update() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.apply()
}

// quickScan is the most heap with pointers, in bytes, that a collection scans in a few milliseconds.
const quickScan = 8 << 20

// mustCollect reports whether n bytes of garbage justify a collection.
func (l *Limiter) mustCollect(n int64) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	u := l.gauge.read()
	quick, overTarget := u.pointers <= quickScan, u.total > l.room()
	return n >= u.headroom(l.target) && (quick || overTarget)
}

// room returns what the target leaves for the Go runtime. It may be negative.
func (l *Limiter) room() int64 { return l.target - external.Load() }

// apply sets the collector's limit, and returns the usage that it is based on. The caller holds mu.
func (l *Limiter) apply() usage {
	u := l.gauge.read()
	if current.Load() == l {
		debug.SetMemoryLimit(min(max(l.room(), u.minLimit(l.target)), l.ceiling))
	}
	return u
}

// updateAfterCollection calls update and pace after every collection until Stop.
func (l *Limiter) updateAfterCollection() {
	sentinel := new(*Limiter) // a type with pointers, which does not share its memory block
	runtime.AddCleanup(sentinel, func(l *Limiter) {
		if current.Load() == l {
			l.updateAfterCollection()
			l.update()
			l.pace()
		}
	}, l)
}

// grow returns the end of a forced collection, or nil if none is needed. Storing items allocates
// nothing on the heap, so a lower limit alone would neither start a collection nor release memory.
// Collections are as far apart as if the arenas' growth were allocation.
func (l *Limiter) grow(n int64) <-chan struct{} {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.grown += n
	u := l.apply()
	if u.total <= l.room() {
		return nil
	}
	if l.collected == nil && l.grown >= u.headroom(l.target) {
		l.grown = 0
		l.collected = make(chan struct{})
		go l.collect()
	}
	return l.collected
}

func (l *Limiter) collect() {
	debug.FreeOSMemory()
	l.mu.Lock()
	defer l.mu.Unlock()
	l.apply()
	close(l.collected)
	l.collected = nil
}
