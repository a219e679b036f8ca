package client

import (
	"sync"
	"sync/atomic"
)

// A split gives reads one half of a pool's connections and writes the other, while callers send both.
// Replies are in order, so a read behind a write would wait until that is committed. A load of one kind
// uses all connections, and so do transactions and locks, which a follower forwards one at a time.
type split struct {
	joining       sync.Mutex // orders the calls of join
	reads, writes side
}

// A side is one half of a split.
type side struct {
	calls chan *call
	conns atomic.Int32 // that take its calls
	mixed atomic.Int32 // how many more calls of its kind it gets, unless one of the other kind occurs
}

// mixedCalls is the number of consecutive calls of one kind after which a load is no longer mixed. It is
// also the capacity of a side's queue; further calls go to any connection.
const mixedCalls = 256

func newSplit() *split {
	s := new(split)
	s.reads.calls = make(chan *call, mixedCalls)
	s.writes.calls = make(chan *call, mixedCalls)
	return s
}

// join adds a connection to the smaller side, and returns that.
func (s *split) join() *side {
	s.joining.Lock()
	defer s.joining.Unlock()
	smaller := &s.reads
	if s.writes.conns.Load() < s.reads.conns.Load() {
		smaller = &s.writes
	}
	smaller.conns.Add(1)
	return smaller
}

// leave removes a connection.
func (s *side) leave() {
	s.conns.Add(-1)
	s.refuseIfDeserted()
}

func (s *side) refuseIfDeserted() {
	if s.conns.Load() == 0 {
		refuseAll(s.calls)
	}
}

// tryEnqueue passes c to its side, and reports false if c is for any connection instead.
func (s *split) tryEnqueue(c *call) bool {
	onItems := !c.ours && c.commands == 0
	hasBothSides := s.reads.conns.Load() > 0 && s.writes.conns.Load() > 0
	if !onItems || !hasBothSides {
		return false
	}
	own, other := &s.writes, &s.reads
	if c.harmless && !c.commits {
		own, other = other, own
	}
	if other.mixed.Load() != mixedCalls { // so a load of one kind writes no shared memory
		other.mixed.Store(mixedCalls)
	}
	if own.mixed.Load() <= 0 {
		return false
	}
	own.mixed.Add(-1)
	select {
	case own.calls <- c:
		own.refuseIfDeserted() // its last connection may have left before c was there
		return true
	default:
		return false
	}
}
