package route

import (
	"time"

	"weensydb/internal/backend"
)

// A chained window is sent before its client has the answer to the previous one, whose number it carries.
// These rules keep the client's order:
//
//  1. Both travel on the same channel, and the previous one is in its first attempt.
//  2. The Leader refuses it, unless it has executed all of the previous one without a wait.
//  3. The Sender never repeats it. Its session sends the requests again when it reaches them.
//  4. If the previous one is repeated or incomplete, the session discards the rest of the chain, even if
//     that is answered: its reads would be older than the requests before them.
//  5. It may have effects only if the previous one may. Such a window is repeated only if it was refused
//     or is above the mark, and then the same holds for the rest of the chain. So rule 4 discards no effect.

// Chain implements backend.Flight.
func (f *Flight) Chain(next *backend.Window, t *backend.Ticket) bool {
	s := f.sender
	s.mu.Lock()
	defer s.unlock()
	line := s.current
	sameChannel := line != nil && f.line == line && !f.requeued
	addsEffects := next.Effects && !f.head.effects
	wouldOvertake := len(f.body) > frameSize
	chained := s.newFlight(next, t, false)
	if !sameChannel || addsEffects || wouldOvertake || chained.expired() || !line.followsLocked(chained) {
		return false
	}
	chained.head.after = f.number
	chained.submitted = s.config.Now()
	line.startLocked(chained)
	return true
}

// startLocked sends f at its submission, and offers it for chaining if that is possible and useful.
func (l *Line) startLocked(f *Flight) {
	distant := f.submitted >= l.nearUntil
	if f.window != nil && distant {
		f.window.Flight = f
	}
	l.sendLocked(f, f.submitted)
}

// A leader counts as near for nearPeriod after it has answered within nearAnswer.
const (
	nearAnswer = time.Millisecond
	nearPeriod = 250 * time.Millisecond
)

// noteAnswerLocked ends a probe, and suspends chaining while the leader is near. That would save little time there, and
// smaller windows take more CPU time for each request.
func (l *Line) noteAnswerLocked(f *Flight) {
	now := l.sender.config.Now()
	if f.head.timed {
		l.sender.door(f.window.Writes).End(now)
	}
	if now-f.sent < nearAnswer {
		l.nearUntil = now + nearPeriod
	}
}

// executedWindows has the numbers of a channel's recent windows to which another can be chained. A number
// that has been overwritten only causes a refusal.
type executedWindows [4096]uint64

func (e *executedWindows) add(number uint64)      { e[number%uint64(len(e))] = number }
func (e *executedWindows) has(number uint64) bool { return e[number%uint64(len(e))] == number }
