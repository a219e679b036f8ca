package route

import (
	"time"

	"weensydb/internal/backend"
	"weensydb/store"
)

// A window cannot be taken back from a Link, and delays all later ones. So if clients give up windows that
// have not even left it, the Sender keeps further writes in its own queue, in order, until the Link is nearly
// empty. There they can be dropped, and reads and lock requests pass them.

const (
	// congestionPeriod is how long a channel counts as congested after a client has given up such a window.
	congestionPeriod = 2 * time.Second

	// congestedBacklog is how many bytes its Link may have meanwhile.
	congestedBacklog = 16 << 10
)

// withdrawn reports whether f may have effects, and its client has given up.
func (f *Flight) withdrawn() bool {
	return f.head.effects && !f.waiter && backend.JourneyOf(f.ticket).Withdrawn()
}

// noteWithdrawnLocked is called when the client of a pending window has given up.
func (l *Line) noteWithdrawnLocked(f *Flight) {
	unsent := l.link.Backlog() > l.sentBytes-f.sentBytes
	if unsent {
		l.congestedUntil = l.sender.config.Now() + congestionPeriod
	}
}

// dropLocked ends a withdrawn window that has not been sent.
func (s *Sender) dropLocked(f *Flight) {
	if s.config.Dropped != nil {
		s.config.Dropped.Add(1)
	}
	s.endLocked(f, nil, backend.Dropped)
}

// holdsLocked reports whether a new window has to wait in the Sender's queue.
func (l *Line) holdsLocked(f *Flight) bool {
	if f.submitted >= l.congestedUntil || !f.head.effects {
		return false
	}
	return (len(l.sender.queue) > 0 || l.fullLocked(f.submitted)) && hasWrites(f.body)
}

// fullLocked reports whether the windows that are held have to go on waiting.
func (l *Line) fullLocked(now time.Duration) bool {
	return now < l.congestedUntil && l.link.Backlog() > congestedBacklog
}

// hasWrites reports whether one of some encoded requests would wait for an overloaded log.
func hasWrites(requests []byte) bool {
	for in := backend.Decoder(requests); len(in.Data) > 0; {
		var req store.Request
		if in.Request(&req); in.Bad {
			return false
		}
		if backend.Paces(&req) {
			return true
		}
	}
	return false
}
