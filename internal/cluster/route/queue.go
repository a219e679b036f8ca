package route

import (
	"cmp"
	"slices"
	"time"

	"weensydb/internal/backend"
)

// strandLocked queues f, which has had no effect and needs another channel.
func (s *Sender) strandLocked(f *Flight, now time.Duration) {
	if !f.delayed || now-f.sent > s.wait { // a waiter can outlast many leaders
		f.stranded = now
	}
	f.delayed = true
	s.requeueLocked(f)
}

// requeueLocked queues f, which has had no effect. A chained window returns to its session instead.
func (s *Sender) requeueLocked(f *Flight) {
	f.requeued = true
	if f.head.after != 0 {
		s.endLocked(f, nil, backend.Skipped)
		return
	}
	if f.line, s.queue = nil, append(s.queue, f); len(s.queue) == 1 {
		s.config.Wake()
	}
}

// flushLocked sends what is queued, or gives it up.
func (s *Sender) flushLocked(now time.Duration) {
	slices.SortFunc(s.queue, func(a, b *Flight) int { return cmp.Compare(a.sequence, b.sequence) })
	s.queue = slices.DeleteFunc(s.queue, func(f *Flight) bool {
		if !f.delayed && s.current == nil {
			f.delayed, f.stranded = true, now
		}
		switch {
		case !s.keepsLocked(f, now):
			s.endLocked(f, nil, backend.NoLeader)
		case s.current == nil || !s.current.followsLocked(f):
			f.cancelProbeLocked()
			return false
		default:
			s.current.sendLocked(f, now)
		}
		return true
	})
}

// keepsLocked applies rule 7, and reports whether a queued flight, or the quiet part of it, is still to be sent.
func (s *Sender) keepsLocked(f *Flight, now time.Duration) bool {
	wait := s.wait
	left := f.abandoned && f.delayed && (f.head.effects || f.window == nil || !f.window.Patient)
	if f.window != nil && f.window.Quiet > 0 {
		if left {
			f.body = f.body[:f.window.Quiet]
		}
		wait, left = s.quietWait, false
	}
	discarded := f.ticket != nil && f.ticket.Discarded() // no budget counts its memory any more
	late := now-f.stranded >= wait || s.failFast && now-s.vacant >= wait
	return !discarded && !left && !f.expired() && (s.current != nil || !late)
}

// untilSilent returns how long an idle Sender needs no Advance: until its only channel could have been silent for a
// lease. In any other state it returns the usual interval.
func (s *Sender) untilSilent(usual time.Duration) time.Duration {
	s.mu.Lock()
	defer s.mu.Unlock()
	l := s.current
	if l == nil || l.lease == 0 || len(s.lines) > 1 {
		return usual
	}
	return max(l.heard+l.lease-s.config.Now(), retryPause)
}
