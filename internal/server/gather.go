package server

import (
	"sync/atomic"
	"time"
)

// gathering is group commit for a connection that several callers share. Their requests arrive one by
// one. If the first became a window at once and the others could not be chained to it, they would wait for
// its round, and two groups of callers would alternate forever. Such a connection therefore waits briefly
// for as many requests as it has just answered.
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

// noteWindow is called when the results of a window of n requests have been used, at now in Unix ms.
func (g *gathering) noteWindow(n int, overlaps bool, now int64) {
	if overlaps {
		g.evidence = min(g.evidence+1, maxEvidence)
	} else if g.evidence < minEvidence {
		g.evidence = 0
	}
	g.expected = uint16(n)
	g.overlaps = overlaps
	g.answered = uint32(now)
}

// A gatherWait ends when input arrives, or after maxGather.
type gatherWait struct {
	received int // the length of the input buffer when it began
	timer    *time.Timer
	expired  atomic.Bool
}

// wait begins a wait for more requests than the n that have arrived. It returns nil if they should be sent now.
func (g *gathering) wait(s *Session, n int) *gatherWait {
	if g.overlaps {
		g.expected += uint16(n)
		g.overlaps = false
	}
	expectsMore := g.evidence >= minEvidence && n < int(g.expected)
	sinceAnswer := time.Duration(uint32(s.now())-g.answered) * time.Millisecond
	if !expectsMore || sinceAnswer >= maxGather {
		return nil
	}
	w, wake := &gatherWait{received: len(s.in.buf)}, s.wake
	w.timer = time.AfterFunc(maxGather, func() {
		w.expired.Store(true)
		wake()
	})
	return w
}

func (w *gatherWait) over(in *input) bool { return w.expired.Load() || len(in.buf) > w.received }

// endWait learns from a wait that is over.
func (g *gathering) endWait(w *gatherWait) {
	w.timer.Stop()
	if w.expired.Load() {
		g.evidence -= 2
		g.expected = 0
	}
}
