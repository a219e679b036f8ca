package stamp

import (
	"math/rand/v2"
	"sync/atomic"
	"time"
)

// A Clock is a client's estimate of the database's stamp clock. It is safe for concurrent use.
type Clock struct{ last atomic.Pointer[reading] }

type reading struct {
	time    int64
	arrival time.Time
}

// Set takes a time that a server has just sent, in an offer or with the refusal of a late write.
func (c *Clock) Set(now int64) { c.last.Store(&reading{now, time.Now()}) }

// NextBatch makes s the stamp of the first write in its session's next batch, which acknowledges the previous one.
// It begins a session if s has none. life is rounded up to a second, and limited to MaxLife. c must have been Set.
func (s *Stamp) NextBatch(c *Clock, life time.Duration) {
	s.Batch++
	if s.Session == 0 || s.Batch == 0 {
		s.Session, s.Batch = rand.Uint64()|1, 1
	}
	last := c.last.Load()
	s.Life = uint16((min(max(life, 1), MaxLife) + time.Second - 1) / time.Second)
	s.Deadline = last.time + time.Since(last.arrival).Milliseconds() + 1000*int64(s.Life)
	s.Index, s.Mode = 0, First
}
