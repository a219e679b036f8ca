package server

import (
	"time"

	"weensydb/store"
)

// gathering is group commit for a connection that several callers share. Their requests arrive one by
// one. If the first became a window at once, the others would wait for its round, and two groups of
// callers would alternate forever. Such a connection therefore waits briefly for as many requests as
// it has just answered.
type gathering struct {
	expected uint16
	evidence int8   // rises when requests arrive during a window, and falls when a wait was in vain
	overlaps bool   // more requests had arrived when the last window was answered
	answered uint32 // when that was, in ms
}

const (
	maxGather = 2 * time.Millisecond

	// A connection gathers from minEvidence on. A pipeline that arrives in two parts does not reach it.
	minEvidence, maxEvidence = 3, 8
)

// noteAnswered is called when the results of a window of n requests have been used.
func (s *Session) noteAnswered(n int, overlaps bool) {
	g := &s.gathering
	if overlaps {
		g.evidence = min(g.evidence+1, maxEvidence)
	} else if g.evidence < minEvidence {
		g.evidence = 0
	}
	g.expected, g.overlaps, g.answered = uint16(n), overlaps, uint32(s.now())
}

// gathers reports whether the session waits for more input before it sends a window of n requests.
// It then executes op again.
func (s *Session) gathers(n int) bool {
	g := &s.gathering
	if g.overlaps {
		g.expected, g.overlaps = g.expected+uint16(n), false
	}
	left := maxGather - time.Duration(uint32(s.now())-g.answered)*time.Millisecond
	if g.evidence < minEvidence || n >= int(g.expected) || left <= 0 || left > maxGather || s.eof || s.laterKey {
		return false
	}
	s.res.Status, s.gathered, s.gatherTimer = store.LogBusy, len(s.in), time.AfterFunc(maxGather, s.ticket.Complete)
	return true
}

// checkGathered ends the wait of gathers when input has arrived or its time is over.
func (s *Session) checkGathered() {
	switch {
	case s.ticket.Done():
		s.gathering.evidence, s.gathering.expected, s.gatherTimer = s.gathering.evidence-2, 0, nil
	case len(s.in) > s.gathered && s.gatherTimer.Stop():
		s.waiting, s.held, s.gatherTimer = false, true, nil
	}
}
