package node

import (
	"bytes"
	"slices"
	"sync"
	"time"

	"weensydb/internal/base/chans"
	"weensydb/machine"
)

const (
	maxWaiting = 1024 // messages for a peer
	maxWindow  = 64   // messages on their way at a time: a datagram socket has room for so many
)

// An outbox is the sending end of a link: the messages that the peer has not
// acknowledged. They are numbered anew, from 1, for each life of the peer.
type outbox struct {
	wake chan struct{} // holds one token: there may be something to send

	mu      sync.Mutex // guards the rest
	life    uint64     // of the peer; 0: it was not heard yet
	greeted bool       // the peer has answered on this connection
	first   uint64     // the number of the first that waits
	sent    int        // how many of them are on their way
	waiting []machine.Msg
	since   time.Time     // when the first of them was put there, or became the first
	trouble error         // why the last connection has ended, if nothing was heard since
	empty   chan struct{} // closed when nothing waits, if somebody wants to know
}

func newOutbox() *outbox { return &outbox{wake: make(chan struct{}, 1), first: 1} }

// put adds a message, unless too many wait, or coalesce is set and an identical one waits.
func (o *outbox) put(m machine.Msg, coalesce bool) {
	o.mu.Lock()
	defer o.mu.Unlock()
	same := func(w machine.Msg) bool { return w.Kind == m.Kind && w.Clock == m.Clock && bytes.Equal(w.Body, m.Body) }
	if len(o.waiting) == maxWaiting || coalesce && slices.ContainsFunc(o.waiting, same) {
		return
	}
	if len(o.waiting) == 0 {
		o.since = time.Now()
	}
	o.waiting = append(o.waiting, m)
	chans.Signal(o.wake)
}

// next returns the next message to be sent, its number, and to which life of the peer.
func (o *outbox) next() (m machine.Msg, number, life uint64, ok bool) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if !o.greeted || o.sent == min(len(o.waiting), maxWindow) {
		return m, 0, 0, false
	}
	o.sent++
	return o.waiting[o.sent-1], o.first + uint64(o.sent) - 1, o.life, true
}

// again begins a new connection: whatever was on its way may be lost. Nothing more is sent before
// the peer has said what it has taken: if the connection breaks by what is sent, that would never
// be heard.
func (o *outbox) again() (life uint64) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.sent, o.greeted = 0, false
	return o.life
}

// acknowledged notes that this life of the peer has taken all up to a number. If it is a new
// one, everything that waits is for it.
func (o *outbox) acknowledged(life, number uint64) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.trouble = nil
	if life > o.life {
		o.life, o.first, o.sent = life, 1, 0
	}
	if life < o.life || number >= o.first+uint64(len(o.waiting)) {
		return // of an earlier life, or a lie
	}
	o.greeted = true
	if number >= o.first {
		taken := int(number - o.first + 1)
		o.waiting, o.first, o.sent = o.waiting[taken:], number+1, max(0, o.sent-taken)
		o.since = time.Now()
	}
	if len(o.waiting) == 0 && o.empty != nil {
		close(o.empty)
		o.empty = nil
	}
	chans.Signal(o.wake)
}

// A Debt is that a peer has not taken all that was sent to it.
type Debt struct {
	Since time.Time // the oldest message waits
	Why   error     // the last connection has ended, or there is none
}

// debt returns what the peer owes; ok is false if that is nothing.
func (o *outbox) debt() (d Debt, ok bool) {
	o.mu.Lock()
	defer o.mu.Unlock()
	return Debt{o.since, o.trouble}, len(o.waiting) > 0
}

// failed notes why a connection has ended.
func (o *outbox) failed(err error) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.trouble = err
}

// whenEmpty returns a channel that is closed when the peer has taken everything.
func (o *outbox) whenEmpty() <-chan struct{} {
	o.mu.Lock()
	defer o.mu.Unlock()
	if len(o.waiting) == 0 {
		empty := make(chan struct{})
		close(empty)
		return empty
	}
	if o.empty == nil {
		o.empty = make(chan struct{})
	}
	return o.empty
}
