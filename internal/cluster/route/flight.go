package route

import (
	"slices"
	"time"

	"weensydb/internal/backend"
	"weensydb/internal/storage/store"
)

// A Flight is a window or a call, from its submission until its outcome.
type Flight struct {
	sender   *Sender
	window   *backend.Window
	ticket   *backend.Ticket
	call     func(answer []byte) // in place of those two; answer is nil if there was no leader
	head     head
	body     []byte
	waiter   bool
	sequence uint64 // Sender.flights at its submission

	line      *Line // nil unless it is pending
	number    uint64
	submitted time.Duration
	sent      time.Duration
	since     uint64        // Line.commit when it was sent
	stranded  time.Duration // when it began to wait for a leader
	delayed   bool          // it has waited for one
	requeued  bool
	abandoned bool
	over      bool

	answer  []byte
	failure store.Status
}

// Send implements backend.Router. waiter says that the request may wait for a lock or a message.
func (s *Sender) Send(w *backend.Window, t *backend.Ticket, waiter bool) {
	s.submit(s.newFlight(w, t, waiter))
}

func (s *Sender) newFlight(w *backend.Window, t *backend.Ticket, waiter bool) *Flight {
	f := &Flight{sender: s, window: w, ticket: t, body: w.Requests.Data, waiter: waiter}
	f.head = head{allowance: w.Allowance, effects: w.Effects, brief: w.Brief, impatient: t.Impatient}
	f.head.placed, f.head.coordinated = w.Place != nil, w.Part.Coordinated
	if t.Grant != nil {
		f.head.prefixes = t.Grant.Prefixes
	}
	t.Cancel = func() { s.Abandon(f) }
	return f
}

// Call sends a call that is safe to repeat. done must not block.
func (s *Sender) Call(body []byte, done func(answer []byte)) *Flight {
	f := &Flight{call: done, body: body}
	s.submit(f)
	return f
}

func (s *Sender) submit(f *Flight) {
	s.mu.Lock()
	defer s.unlock()
	f.submitted = s.config.Now()
	s.flights++
	f.sequence = s.flights
	switch {
	case f.expired():
		s.endLocked(f, nil, backend.NoLeader)
	case s.current != nil && !s.current.followsLocked(f):
		s.requeueLocked(f)
	case s.current != nil:
		s.current.startLocked(f)
	case s.closed:
		s.endLocked(f, nil, backend.NoLeader)
	default:
		s.strandLocked(f, f.submitted)
	}
}

// Abandon ends the wait of f for a lock, a message, a key or a leader.
func (s *Sender) Abandon(f *Flight) {
	s.mu.Lock()
	defer s.unlock()
	if f.abandoned || f.over {
		return
	}
	f.abandoned = true
	if f.line == nil {
		s.config.Wake()
	} else if f.call == nil {
		f.line.cancelLocked(f.number)
	}
}

func (s *Sender) endLocked(f *Flight, answer []byte, failure store.Status) {
	f.cancelProbeLocked()
	f.over, f.answer, f.failure = true, answer, failure
	s.ended = append(s.ended, f)
}

// unlock releases mu, and reports the outcomes that were reached under it.
func (s *Sender) unlock() {
	ended := s.ended
	s.ended = nil
	s.mu.Unlock()
	for _, f := range ended {
		f.report(f.answer, false, f.failure)
	}
}

func (f *Flight) report(answer []byte, owned bool, failure store.Status) {
	switch {
	case f.call == nil:
		f.ticket.Delayed = f.delayed
		f.window.Resent = f.requeued
		f.window.Deliver(f.ticket, answer, owned, failure)
	case owned:
		f.call(answer)
	default:
		f.call(slices.Clone(answer))
	}
}

// cancelProbeLocked stops timing f, whose wait says nothing about the load.
func (f *Flight) cancelProbeLocked() {
	if f.head.timed {
		f.head.timed = false
		f.sender.door(f.window.Writes).Cancel()
	}
}
