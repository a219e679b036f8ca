package server

import "math"

// maxMarks bounds the marks of a session, which no budget counts.
const maxMarks = 64

// A mark says that the output before the offset end may be sent once barrier is stable. Both grow
// from mark to mark.
type mark struct{ end, barrier uint64 }

// unconfirmed reports whether a crash or a failover could still undo a result.
func (s *Session) unconfirmed() bool { return s.idle.newest > s.out.stable }

// mark notes that the output so far waits for barrier, and for all earlier ones. A request without a
// reply leaves its barrier to the next that has one.
func (s *Session) mark(barrier uint64) {
	o := &s.out
	if o.muted {
		s.endStream() // an earlier value has been sent before this request was executed
		o.discardMuted()
	}
	s.idle.newest = max(s.idle.newest, barrier)
	end, n := o.end(), len(o.marks)
	noNewOutput := end == o.free || n > 0 && end == o.marks[n-1].end
	if noNewOutput {
		s.idle.unanswered = s.idle.unanswered || barrier != 0
		return
	}
	s.idle.unanswered = false
	switch {
	case n == 0 && !s.unconfirmed():
		o.free = end
	case n > 0 && o.marks[n-1].barrier == s.idle.newest:
		o.marks[n-1].end = end
	case n == maxMarks:
		o.marks[n-1] = mark{end, s.idle.newest} // some replies go out a little later
	default:
		o.marks = append(o.marks, mark{end, s.idle.newest})
		if n == 0 {
			s.db().WhenStable(s.idle.newest, s.wake)
		}
	}
}

// settle releases the replies whose barriers have become stable, and asks to be woken for the next.
func (s *Session) settle() {
	o := &s.out
	if o.stable == math.MaxUint64 {
		return // there is no log
	}
	o.stable = s.db().Stable()
	n := 0
	for n < len(o.marks) && o.marks[n].barrier <= o.stable {
		o.free = o.marks[n].end
		n++
	}
	if n == 0 {
		return
	}
	o.marks = append(o.marks[:0], o.marks[n:]...)
	if len(s.meter.pending) > 0 {
		s.meter.recordStable(s)
	}
	if len(o.marks) > 0 {
		s.db().WhenStable(o.marks[0].barrier, s.wake)
	}
}
