package route

import (
	"maps"
	"math"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"weensydb/internal/backend"
	"weensydb/internal/backend/admission"
	"weensydb/internal/storage/store"
)

// An Engine is the part of a backend.Backend that executes windows. Its barriers are rounds.
type Engine interface {
	Execute(req *store.Request, res *store.Result, t *backend.Ticket) bool
	Prefetch(keys [][]byte)
	Now() int64
	WhenStable(round uint64, wake func())
}

// LeaderConfig configures a Leader. No function blocks or calls the Leader.
type LeaderConfig struct {
	Engine    Engine
	Completed func() uint64 // see backend.Term
	Reader    backend.Reader
	Force     func()        // makes the open round an entry
	NextID    func() ID     // never repeats
	Commit    func() uint64 // see SenderConfig; only for foreign nodes

	// Indexed returns what the heartbeats pass to SenderConfig.KeepIndexed. It may be nil.
	Indexed func() (prefixes []string)

	Now   func() time.Duration // a monotonic clock
	Wake  func()               // asks for a call of Advance
	Limit int                  // bytes that a channel may hold before large windows and values are refused

	// Budget is charged with what the channels hold. It may be nil.
	Budget *admission.Budget
}

// A Leader is the end of all channels on a node that leads, from when it admits requests until it
// resigns or is deposed. It is safe for concurrent use.
type Leader struct {
	config LeaderConfig
	queued atomic.Int64 // bytes in all jobs that wait for a lock, a message or a key

	mu        sync.Mutex // guards the rest, the channels and the parked jobs; never held across a call of the Engine
	channels  []*Channel // until their end is in an entry
	ready     []*job     // whose wait has ended
	cancels   []func()   // of waits, for Advance to call
	catalog   []byte     // see Announce
	charged   int64      // to the Budget, for queued
	resigning bool
	closed    bool

	lapsedUntil time.Duration // see Lapsed
	ticks       int
}

// A Channel is a Leader's end of one.
type Channel struct {
	leader  *Leader
	id      ID
	node    uint64 // of the Sender; 0 if it is foreign, and so no witness
	foreign bool
	link    Link // nil if the Channel only stands for the end of an earlier one
	lease   time.Duration
	until   atomic.Int64 // the end of the lease
	expired atomic.Bool  // for good; also set when it ends
	allowed func() bool  // the method valid

	executed, coordinated *executedWindows // only Receive uses them

	ended       bool
	mark, noted uint64
	running     int             // jobs that are executing or waiting
	parked      map[uint64]*job // by number
	answers     []*job          // waiting for their round
	awaited     uint64          // the round at whose end release is called, or 0
	held        atomic.Int64    // bytes in answers, and in jobs that wait for the log
	charged     int64           // to the Budget
	unreceived  atomic.Int64    // bytes of large messages for waiters that no ack has covered
	overloaded  atomic.Bool     // as the last echo has said of the Sender's node
	used        atomic.Bool     // a window or a call has arrived since the last Tick
}

// NewLeader returns a Leader without channels.
func NewLeader(c LeaderConfig) *Leader {
	if c.Budget == nil {
		c.Budget = admission.NewBudget(math.MaxInt64)
	}
	return &Leader{config: c}
}

// Open ends the channels that h has lost, and opens one on link. If the Leader has resigned, it closes
// link instead and returns nil.
func (l *Leader) Open(link Link, h Hello, lease time.Duration) *Channel {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.resigning || l.closed {
		link.Close(nil)
		return nil
	}
	ch := &Channel{leader: l, id: l.config.NextID(), node: h.Node, link: link, lease: lease, parked: map[uint64]*job{}}
	ch.allowed = ch.valid
	ch.executed, ch.coordinated = new(executedWindows), new(executedWindows)
	ch.until.Store(int64(l.config.Now() + lease))
	for _, id := range h.Lost {
		if i := slices.IndexFunc(l.channels, func(old *Channel) bool { return old.id == id }); i >= 0 {
			l.channels[i].endLocked()
		} else if id.Term == ch.id.Term { // the Sender may have missed the first note of its end
			l.channels = append(l.channels, &Channel{leader: l, id: id, ended: true})
			l.config.Force()
		}
	}
	l.channels = append(l.channels, ch)
	welcome := Welcome{ID: ch.id, Lease: lease, Clock: l.config.Now()}
	if h.Foreign {
		ch.node, ch.foreign, welcome.Commit = 0, true, l.config.Commit()
	}
	link.Send(welcome.message(), nil)
	sendCatalog(link, l.catalog)
	return ch
}

// valid reports whether the channel may execute requests.
func (ch *Channel) valid() bool {
	c := &ch.leader.config
	if ch.lease > 0 && c.Now() > time.Duration(ch.until.Load()) {
		ch.expired.Store(true)
	}
	return !ch.expired.Load()
}

// Receive handles a message. If that is a call, it returns its number and body, for Reply.
func (ch *Channel) Receive(message []byte) (number uint64, call []byte) {
	l := ch.leader
	switch k, number, rest := parseMessage(message); k {
	case windowKind:
		ch.used.Store(true)
		ch.begin(number, rest, len(message) > frameSize)
	case callKind:
		ch.used.Store(true)
		return number, rest.Data
	case echoKind:
		ch.takeAck(rest)
		if sent := time.Duration(number); sent <= l.config.Now() && ch.valid() {
			ch.until.Store(max(ch.until.Load(), int64(sent+ch.lease)))
		}
	case cancelKind:
		l.mu.Lock()
		defer l.mu.Unlock()
		if j := ch.parked[number]; j != nil {
			j.abandoned = true
			l.cancelLocked(j)
		}
	default:
		ch.End()
	}
	return 0, nil
}

// Reply answers a call when a round has completed, or at once if that is 0.
func (ch *Channel) Reply(number uint64, body []byte, round uint64) {
	ch.answer(&job{out: backend.Codec{Data: append(appendMessage(nil, answerKind, number), body...)}, round: round}, 0)
}

// answer sends the answer of j when its round has completed. ran is 1 if j counts as running.
func (ch *Channel) answer(j *job, ran int) {
	l, valid := ch.leader, ch.valid()
	l.mu.Lock()
	ch.running -= ran
	awaits := j.round > ch.awaited
	switch {
	case !valid:
		ch.endLocked()
		awaits = false
	case j.round == 0:
		j.send(ch.link)
		awaits = false
	default:
		ch.answers, ch.awaited = append(ch.answers, j), max(ch.awaited, j.round)
		ch.held.Add(int64(len(j.out.Data)))
	}
	round := ch.awaited
	ch.chargeLocked()
	l.checkDrainedLocked()
	l.mu.Unlock()
	if awaits {
		l.config.Engine.WhenStable(round, ch.release)
	}
}

// release sends the answers whose round has completed.
func (ch *Channel) release() {
	l := ch.leader
	l.mu.Lock()
	defer l.mu.Unlock()
	completed := l.config.Completed()
	ch.answers = slices.DeleteFunc(ch.answers, func(j *job) bool {
		if j.round > completed {
			return false
		}
		ch.held.Add(-int64(len(j.out.Data)))
		j.send(ch.link)
		return true
	})
	if ch.awaited <= completed {
		ch.awaited = 0
	}
	ch.chargeLocked()
	l.checkDrainedLocked()
}

// End ends the channel and its waits.
func (ch *Channel) End() {
	ch.leader.mu.Lock()
	defer ch.leader.mu.Unlock()
	ch.endLocked()
}

func (ch *Channel) endLocked() {
	if ch.ended {
		return
	}
	l := ch.leader
	if now := l.config.Now(); ch.lease > 0 && now > time.Duration(ch.until.Load()) {
		l.lapsedUntil = now + 2*ch.lease
	}
	ch.ended, ch.answers = true, nil
	ch.expired.Store(true)
	ch.cancelAllLocked()
	if ch.link.Close(nil); !l.closed {
		l.config.Force()
	}
	ch.chargeLocked()
}

func (ch *Channel) cancelAllLocked() {
	for _, number := range slices.Sorted(maps.Keys(ch.parked)) {
		ch.leader.cancelLocked(ch.parked[number])
	}
}

func (l *Leader) cancelLocked(j *job) {
	if j.cancel != nil {
		l.cancels = append(l.cancels, j.cancel)
		l.config.Wake()
	}
}

// Lapsed reports whether the lease of a channel has expired within the last two leases.
func (l *Leader) Lapsed() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.config.Now() < l.lapsedUntil
}

// Advance cancels waits and continues the windows whose wait has ended. It reports whether the Leader
// is closed, by Close or because it has resigned.
func (l *Leader) Advance() (closed bool) {
	l.mu.Lock()
	ready, cancels := l.ready, l.cancels
	l.ready, l.cancels = nil, nil
	if l.resigning && l.drainedLocked() {
		l.closeLocked(appendMessage(nil, goodbyeKind, 0))
	}
	closed = l.closed
	l.mu.Unlock()
	for _, cancel := range cancels {
		cancel()
	}
	for _, j := range ready {
		j.resume()
	}
	return closed
}

// Resign ignores further windows and cancels all waits. When every window has been answered, Advance
// closes the channels.
func (l *Leader) Resign() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.resigning = true
	for _, ch := range l.channels {
		ch.cancelAllLocked()
	}
	l.config.Wake()
}

// drainedLocked reports whether nothing is unanswered, and the log will have the mark of every channel
// that has lost answers.
func (l *Leader) drainedLocked() bool {
	busy := func(ch *Channel) bool { return ch.running > 0 || len(ch.answers) > 0 || ch.ended }
	return !slices.ContainsFunc(l.channels, busy)
}

func (l *Leader) checkDrainedLocked() {
	if l.resigning {
		l.config.Wake()
	}
}

// Close ends all channels, when no entry will be proposed any more. The next Advance cancels their waits.
func (l *Leader) Close() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.closeLocked(nil)
	l.config.Wake()
}

func (l *Leader) closeLocked(last []byte) {
	l.closed = true
	for _, ch := range l.channels {
		if !ch.ended {
			ch.link.Close(last)
			ch.endLocked()
		}
	}
	l.channels = nil
	l.recharge(&l.charged, 0)
}

// Limits of the answers in the log, in bytes. Without its answer, a window has an unknown outcome
// if the leader crashes.
const (
	maxNote  = 4 << 10
	maxNotes = 256 << 10
)

// Notes appends the notes of a round to its entry, after the round was sealed. Each is the sequence number
// of a channel and a message, as in backend.Codec. room limits the bytes of answers.
func (l *Leader) Notes(entry []byte, round uint64, room int) []byte {
	l.mu.Lock()
	defer l.mu.Unlock()
	c, end := backend.Codec{Data: entry}, len(entry)+min(room, maxNotes)
	var space [16]byte
	l.channels = slices.DeleteFunc(l.channels, func(ch *Channel) bool {
		note := func(message []byte) {
			backend.Number(&c, &ch.id.Sequence)
			c.Bytes(&message)
		}
		if ch.mark > ch.noted {
			note(appendMessage(space[:0], markKind, ch.mark))
			ch.noted = ch.mark
		}
		for _, j := range ch.answers {
			due := j.round <= round
			if n := len(j.out.Data); j.head.effects && due && !j.noted && n <= maxNote && len(c.Data)+n <= end {
				note(j.out.Data)
				j.noted = true
			}
		}
		if ch.ended {
			note(appendMessage(space[:0], endKind, 0))
		}
		return ch.ended
	})
	l.checkDrainedLocked()
	return c.Data
}
