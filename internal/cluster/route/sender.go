package route

import (
	"cmp"
	"maps"
	"slices"
	"sync"
	"time"

	"weensydb/internal/admission/overload"
	"weensydb/internal/backend"
	"weensydb/store"
)

// SenderConfig configures a Sender. No function calls the Sender, and only Entries blocks.
type SenderConfig struct {
	Now  func() time.Duration // a monotonic clock
	Wake func()               // asks for a call of Advance

	// Commit returns the last entry that this node knows to be committed. It is nil on a node of another
	// group, which learns that from the Leader.
	Commit func() uint64

	// Term returns this node's term in Raft. It rises before the node votes in a later one. A window that
	// is sent in the term of its channel shows that its leader was not replaced by then with this node's vote.
	Term func() uint64

	// Entries returns some committed entries from an index on, or from the first that the log still has.
	Entries func(from uint64) []Entry

	// Catalog receives what Leader.Announce sends, and may keep it. It may call the Sender.
	Catalog func([]byte)

	// Overloaded reports whether the node's waiters must get no large messages. It may be nil.
	Overloaded func() bool

	Signals *overload.Signals // may be nil
}

// A Sender is a node's end of its channels. It is safe for concurrent use.
type Sender struct {
	config        SenderConfig
	writes, reads overload.Door
	flush         func() // calls flushLocked

	mu      sync.Mutex // guards the rest, the lines and the flights
	wait    time.Duration
	current *Line     // takes new windows; may be nil
	lines   []*Line   // open or unsettled
	queue   []*Flight // waiting for a channel, or after a refusal
	ended   []*Flight // for unlock to report

	flights   uint64        // that have been submitted
	quietWait time.Duration // the longest wait so far, which quiet writes keep while the node stops

	failFast bool
	vacant   time.Duration // when current became nil
	lostTerm uint64        // of the channel that was lost then
	closed   bool
}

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

	chains    bool          // see Welcome
	nearUntil time.Duration // see noteAnswerLocked
	follows   bool          // see Welcome

	// cancelled has the numbers of abandoned windows. A cancellation can overtake a large window, so
	// it is repeated at each heartbeat until the window is answered.
	cancelled []uint64

	catalog  []byte      // the pieces so far; only Receive uses it
	settling *settlement // set when the channel is lost
}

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

// NewSender returns a Sender without a channel, whose windows wait so long for one.
func NewSender(c SenderConfig, wait time.Duration) *Sender {
	s := &Sender{config: c, wait: wait, quietWait: wait}
	s.flush = func() {
		s.mu.Lock()
		defer s.unlock()
		s.flushLocked(c.Now())
	}
	signals := cmp.Or(c.Signals, new(overload.Signals))
	s.writes.Departures, s.reads.Departures = &signals.WritersLeft, &signals.ReadersLeft
	return s
}

func (s *Sender) door(writes bool) *overload.Door {
	if writes {
		return &s.writes
	}
	return &s.reads
}

// cancelProbeLocked stops timing f, whose wait says nothing about the load.
func (f *Flight) cancelProbeLocked() {
	if f.head.timed {
		f.head.timed = false
		f.sender.door(f.window.Writes).Cancel()
	}
}

// SetWait changes how long windows wait for a leader.
func (s *Sender) SetWait(wait time.Duration) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.wait, s.quietWait = wait, max(s.quietWait, wait)
	s.config.Wake()
}

// FailFast makes the wait for a leader count from the loss of the last one, for all windows together.
func (s *Sender) FailFast() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.failFast = true
}

// commit returns the last entry that is known to be committed, given what the Leader has reported.
func (s *Sender) commit(reported uint64) uint64 {
	if s.config.Commit == nil {
		return reported
	}
	return s.config.Commit()
}

// Term returns that of the channel for new windows, or 0 if there is none.
func (s *Sender) Term() uint64 {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.current == nil {
		return 0
	}
	return s.current.id.Term
}

// Unstable reports whether there is no channel to the leader of a term, or one was lost within the last two leases.
func (s *Sender) Unstable(term uint64) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.current == nil || s.current.id.Term < term {
		return true
	}
	return s.lostTerm == term && s.config.Now()-s.vacant < 2*s.current.lease
}

// Hello returns the request for a new channel.
func (s *Sender) Hello() (h Hello) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, l := range s.lines {
		if l.settling != nil && len(l.pending) > 0 && len(h.Lost) < maxLost {
			h.Lost = append(h.Lost, l.id)
		}
	}
	return h
}

// Open makes a channel the one for new windows. An earlier one may still deliver its answers.
func (s *Sender) Open(link Link, w Welcome) *Line {
	s.mu.Lock()
	defer s.unlock()
	if w.ID.Term != s.lostTerm {
		s.writes.Reset()
		s.reads.Reset()
	}
	now := s.config.Now()
	s.current = &Line{sender: s, id: w.ID, link: link, lease: w.Lease, heard: now, echoed: now, commit: s.commit(w.Commit), pending: map[uint64]*Flight{}}
	s.current.chains, s.current.follows = w.Chains, w.Follows
	s.current.clock = leaderClock{w.Clock, now}
	s.lines = append(s.lines, s.current)
	s.flushLocked(now)
	return s.current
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

func (l *Line) sendLocked(f *Flight, now time.Duration) {
	l.number++
	f.line, f.number, f.sent, f.since, l.pending[l.number] = l, l.number, now, l.commit, f
	var space [32]byte
	if f.call != nil {
		l.link.Send(appendMessage(space[:0], callKind, f.number), f.body)
		return
	}
	c := backend.Codec{Data: appendMessage(space[:0], windowKind, f.number)}
	f.head.waited = (now - f.submitted).Milliseconds()
	f.head.deadline = l.clock.deadline(f.window, now)
	f.head.witnessed = l.sender.config.Term() == l.id.Term
	if door := l.sender.door(f.window.Writes); l.follows && !f.waiter && !door.Probing() {
		f.head.timed = door.Begin(now)
	}
	f.head.code(&c)
	if l.link.Send(c.Data, f.body); f.abandoned {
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

// Abandon ends the wait of f for a lock, a message, a key or a leader.
func (s *Sender) Abandon(f *Flight) {
	s.mu.Lock()
	defer s.unlock()
	if f.abandoned || f.over {
		return
	}
	if f.abandoned = true; f.line == nil {
		s.config.Wake()
	} else if f.call == nil {
		f.line.cancelLocked(f.number)
	}
}

func (s *Sender) endLocked(f *Flight, answer []byte, failure store.Status) {
	f.cancelProbeLocked()
	f.over, f.answer, f.failure, s.ended = true, answer, failure, append(s.ended, f)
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
	switch l.heard = s.config.Now(); {
	case message == nil:
	case k == heartbeatKind:
		var reported uint64
		backend.Number(&rest, &reported)
		l.echoed, l.commit = l.heard, s.commit(reported)
		l.heartbeat = number
		l.clock.set(time.Duration(number), l.heard)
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

// Lose reports that the link has failed.
func (l *Line) Lose() {
	l.sender.mu.Lock()
	defer l.sender.unlock()
	if l.settling == nil {
		l.loseLocked(false)
	}
}

// loseLocked stops using the channel. With harmless, no pending window has had an effect.
func (l *Line) loseLocked(harmless bool) {
	s, now := l.sender, l.sender.config.Now()
	if l.link.Close(nil); s.current == l {
		s.current, s.vacant, s.lostTerm = nil, now, l.id.Term
	}
	l.settling = &settlement{lost: now, next: l.commit}
	for _, f := range l.flights() {
		f.cancelProbeLocked()
		if f.head.placed {
			f.window.Place.SetExecuted(false)
		}
		if harmless && f.head.after != 0 { // it has not waited for a leader
			l.resolveLocked(refusalKind, f.number, nil)
		} else if harmless || !f.head.effects {
			delete(l.pending, f.number)
			s.strandLocked(f, now)
		} else if l.lease == 0 || l.heard-f.sent < 2*l.lease { // an older waiter is below the mark in any case
			l.settling.next = min(l.settling.next, f.since)
		}
	}
	s.config.Wake()
}

// flights returns those that are pending, in order.
func (l *Line) flights() []*Flight {
	return slices.SortedFunc(maps.Values(l.pending), func(a, b *Flight) int { return int(a.number - b.number) })
}

// Advance notices silence, settles lost channels, and sends or gives up what is queued. It reports
// whether it should be called again within milliseconds, rather than several times per lease.
// Only one call may be in progress.
func (s *Sender) Advance() (soon bool) {
	s.mu.Lock()
	defer s.unlock()
	for _, l := range slices.Clone(s.lines) {
		if l.settling == nil && l.lease > 0 && s.config.Now()-l.heard > l.lease {
			l.loseLocked(false)
		}
		if l.settling != nil && len(l.pending) > 0 {
			l.settle()
		}
	}
	s.lines = slices.DeleteFunc(s.lines, func(l *Line) bool { return l.settling != nil && len(l.pending) == 0 })
	s.flushLocked(s.config.Now())
	return len(s.queue) > 0 || slices.ContainsFunc(s.lines, func(l *Line) bool { return l.settling != nil })
}

// Close ends all channels, and gives up all windows and calls. No client is left to tell.
func (s *Sender) Close() {
	s.mu.Lock()
	defer s.unlock()
	for _, l := range s.lines {
		l.loseLocked(false)
		for _, f := range l.flights() {
			s.endLocked(f, nil, backend.Unsettled)
		}
		clear(l.pending)
	}
	s.lines, s.wait, s.quietWait, s.closed = nil, 0, 0, true
	s.flushLocked(s.config.Now())
}
