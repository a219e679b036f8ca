package server

import "math"

// maxMarks bounds the marks of a session, which are memory that nobody counts.
const maxMarks = 64

// A mark says that output before end waits for the log to reach position. Both
// grow from mark to mark.
type mark struct{ end, position uint64 }

// mark notes that the output so far waits for position, and for all that went
// before. A request without a reply leaves its position to the next that has one.
func (s *Session) mark(position uint64) {
	s.newest = max(s.newest, position)
	end := s.base + uint64(len(s.out))
	n := len(s.marks)
	if end == s.free || n > 0 && end == s.marks[n-1].end {
		s.unanswered = s.unanswered || position != 0
		return
	}
	s.unanswered = false
	switch {
	case n == 0 && s.newest <= s.stable:
		s.free = end
	case n > 0 && s.marks[n-1].position == s.newest:
		s.marks[n-1].end = end
	case n == maxMarks:
		s.marks[n-1] = mark{end, s.newest} // some replies go out a little later
	default:
		s.marks = append(s.marks, mark{end, s.newest})
		if n == 0 {
			s.db().WhenStable(s.newest, s.wake)
		}
	}
}

// settle frees the output for which the log is now far enough, and asks to be
// woken for the next.
func (s *Session) settle() {
	if s.stable == math.MaxUint64 {
		return // there is no log
	}
	s.stable = s.db().Stable()
	n := 0
	for n < len(s.marks) && s.marks[n].position <= s.stable {
		s.free = s.marks[n].end
		n++
	}
	if n == 0 {
		return
	}
	s.marks = s.marks[:copy(s.marks, s.marks[n:])]
	if len(s.meter.pending) > 0 {
		s.recordStable()
	}
	if len(s.marks) > 0 {
		s.db().WhenStable(s.marks[0].position, s.wake)
	}
}
