package route

import (
	"time"

	"weensydb/internal/backend"
	"weensydb/internal/storage/store"
)

// A Line is a Sender's end of one channel.
type Line struct {
	sender  *Sender
	id      ID
	link    Link
	lease   time.Duration
	heard   time.Duration // the last message
	echoed  time.Duration // the last heartbeat
	commit  uint64        // of this node at that time
	number  uint64        // of the last window
	pending map[uint64]*Flight

	heartbeat uint64 // the number of the last one
	clock     leaderClock

	nearUntil time.Duration // see noteAnswerLocked

	// cancelled has the numbers of abandoned windows. A cancellation can overtake a large window, so
	// it is repeated at each heartbeat until the window is answered.
	cancelled []uint64

	catalog  []byte      // the pieces so far; only Receive uses it
	settling *settlement // set when the channel is lost
}

func (l *Line) sendLocked(f *Flight, now time.Duration) {
	l.number++
	f.line, f.number, f.sent, f.since = l, l.number, now, l.commit
	l.pending[l.number] = f
	var space [32]byte
	if f.call != nil {
		l.link.Send(appendMessage(space[:0], callKind, f.number), f.body)
		return
	}
	c := backend.Codec{Data: appendMessage(space[:0], windowKind, f.number)}
	f.head.waited = (now - f.submitted).Milliseconds()
	f.head.deadline = l.clock.deadline(f.window, now)
	f.head.witnessed = l.sender.config.Term() == l.id.Term
	if door := l.sender.door(f.window.Writes); !f.waiter && !door.Probing() {
		f.head.timed = door.Begin(now)
	}
	f.head.code(&c)
	l.link.Send(c.Data, f.body)
	if f.abandoned {
		l.cancelLocked(f.number)
	}
}

// cancelLocked asks the Leader to end the wait of a window, unless that is answered.
func (l *Line) cancelLocked(number uint64) {
	if l.pending[number] != nil {
		l.link.Send(appendMessage(nil, cancelKind, number), nil)
		l.cancelled = append(l.cancelled, number)
	}
}

// Receive handles a message. A nil one says that a part of a large message has arrived.
func (l *Line) Receive(message []byte) {
	s := l.sender
	k, number, rest := parseMessage(message)
	switch k {
	case catalogKind:
		l.receiveCatalog(rest.Data, number)
		return
	case heldKind, executedKind, untimedKind:
		l.takeNotice(k, number).Leave()
		return
	}
	s.mu.Lock()
	if f := l.pending[number]; k == answerKind && f != nil && l.settling == nil {
		delete(l.pending, number)
		f.over, l.heard = true, max(l.heard, f.sent)
		l.noteAnswerLocked(f)
		if f.waiter && len(rest.Data) > baseAllowance {
			l.echoLocked(len(rest.Data)) // a repeated echo extends no lease
		}
		s.mu.Unlock()
		f.report(rest.Data, len(message) > frameSize, store.OK)
		return
	}
	defer s.unlock()
	if l.settling != nil {
		return
	}
	l.heard = s.config.Now()
	switch {
	case message == nil:
	case k == heartbeatKind:
		var reported uint64
		backend.Number(&rest, &reported)
		l.echoed, l.commit = l.heard, s.commit(reported)
		s.keepIndexed(&rest)
		l.heartbeat = number
		l.clock = leaderClock{time.Duration(number), l.heard}
		l.echoLocked(0)
		cancelled := l.cancelled
		l.cancelled = nil
		for _, window := range cancelled {
			l.cancelLocked(window)
		}
	case k == goodbyeKind:
		l.loseLocked(true)
	case !l.resolveLocked(k, number, nil):
		l.loseLocked(false)
	}
}

// echoLocked answers the last heartbeat, and acknowledges so many bytes of a waiter's message.
func (l *Line) echoLocked(received int) {
	overloaded := l.sender.config.Overloaded
	c := backend.Codec{Data: appendMessage(nil, echoKind, l.heartbeat)}
	a := ack{bytes: int64(received), overloaded: overloaded != nil && overloaded()}
	a.code(&c)
	l.link.Urgent(c.Data)
}

// resolveLocked applies an answer or a refusal, and reports false if the message is neither.
func (l *Line) resolveLocked(k kind, number uint64, answer []byte) bool {
	s, f := l.sender, l.pending[number]
	switch {
	case k != answerKind && k != refusalKind && k != invalidKind:
		return false
	case f == nil:
	case k == answerKind:
		s.endLocked(f, answer, store.OK)
	case k == invalidKind:
		s.endLocked(f, nil, store.TooLarge)
	default:
		s.requeueLocked(f)
	}
	delete(l.pending, number)
	return true
}
