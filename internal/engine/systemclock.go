package engine

import (
	"sync"
	"sync/atomic"
	"time"
)

// A systemClock returns time.Now in Unix milliseconds, at half the cost. time.Now reads both the wall clock and
// the monotonic clock, but the latter suffices to tell that the millisecond of the last reading has not ended.
// So a step of the wall clock, such as when the machine resumes, is noticed within a millisecond.
type systemClock struct {
	began time.Time

	reading sync.Mutex   // held while the following are stored; nobody waits for it
	millis  atomic.Int64 // the last reading
	until   atomic.Int64 // the earliest time at which that millisecond can end, in nanoseconds since began
}

func (c *systemClock) now() int64 {
	elapsed := time.Since(c.began)
	if int64(elapsed) < c.until.Load() {
		return c.millis.Load()
	}
	if !c.reading.TryLock() {
		return time.Now().UnixMilli()
	}
	defer c.reading.Unlock()
	t := time.Now()
	left := time.Millisecond - time.Duration(t.Nanosecond())%time.Millisecond
	c.millis.Store(t.UnixMilli())
	c.until.Store(int64(elapsed + left))
	return t.UnixMilli()
}
