package route

import (
	"cmp"
	"slices"
	"sync"
	"time"

	"weensydb/internal/backend"
	"weensydb/internal/backend/admission/overload"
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

	// Entries returns some committed entries from an index on, or from the first that the log still has. It is nil on a
	// node of another group, which asks the Leader. It must not wait for another node, since it holds up Advance.
	Entries func(from uint64) []Entry

	// Catalog receives what Leader.Announce sends, and may keep it. It may call the Sender.
	Catalog func([]byte)

	// KeepIndexed receives the prefixes for which the leader has an ordered index, repeatedly. It may be nil.
	KeepIndexed func(prefixes []string)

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
	fetch   *Flight   // the unanswered call of fetchLocked, or nil

	flights   uint64        // that have been submitted
	quietWait time.Duration // the longest wait so far, which quiet writes keep while the node stops

	failFast bool
	vacant   time.Duration // when current became nil
	lostTerm uint64        // of the channel that was lost then
	closed   bool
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

// SetWait changes how long windows wait for a leader.
func (s *Sender) SetWait(wait time.Duration) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.wait, s.quietWait = wait, max(s.quietWait, wait)
	s.config.Wake()
}

func (s *Sender) longestWait() time.Duration {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.quietWait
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
	s.current = &Line{
		sender: s, id: w.ID, link: link, lease: w.Lease, pending: map[uint64]*Flight{},
		heard: now, echoed: now, commit: s.commit(w.Commit), clock: leaderClock{w.Clock, now},
	}
	s.lines = append(s.lines, s.current)
	s.flushLocked(now)
	return s.current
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
	if s.config.Entries == nil {
		s.fetchLocked()
	}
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
