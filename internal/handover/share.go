package handover

import "sync/atomic"

// A Share is the part of a server's connection limit that its HTTP listener uses. A nil Share is
// empty. It is safe for concurrent use.
type Share struct {
	count atomic.Int64
	drop  atomic.Pointer[func() bool]
}

// Count returns how many connections count against the limit.
func (s *Share) Count() int {
	if s == nil {
		return 0
	}
	return int(s.count.Load())
}

// SetCount is called by the HTTP listener.
func (s *Share) SetCount(n int) { s.count.Store(int64(n)) }

// OnDrop sets the function behind DropSilent. It must not block.
func (s *Share) OnDrop(drop func() bool) { s.drop.Store(&drop) }

// DropSilent lowers Count by closing a connection that has made no call, if there is one.
func (s *Share) DropSilent() bool {
	if s.Count() == 0 {
		return false
	}
	drop := s.drop.Load()
	return drop != nil && (*drop)()
}
