package proxy

import (
	"hash/maphash"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"weensydb/internal/wire"
)

// Batches travel on different connections, so a later one can overtake an earlier one. That is harmless while the
// client of the earlier one awaits its replies. But a client that has sent a quiet write, or has closed its connection,
// takes the write for done, and may send its next request on another connection. Such a write is unattended, and a
// later request for its key has to wait for it, or follow it on the same connection (convoy.go).

// departureGrace is how long a batch waits for news that the client of an overdue write to its key has left.
const departureGrace = 10 * time.Millisecond

// A writeOrder has a chain of the unfinished, unattended writes for each key. The zero value is ready, and it is safe
// for concurrent use.
type writeOrder struct {
	entered  atomic.Uint64 // batches with writes, so far
	linked   atomic.Int32  // batches in the chains
	suspects atomic.Int32  // batches in overdue

	// mu guards the rest, the places of the batches that have entered, and the riders. It is taken before queue.mu.
	mu      sync.Mutex
	chains  map[uint64]*chain
	overdue map[uint64]int // counts the attended writes to each key that have taken longer than patience
	convoys uint64         // so far
}

// A chain is a list of links, sorted by the numbers of their batches.
type chain struct {
	key            uint64
	oldest, newest *link
	boarded        *link     // the last one that has joined a convoy
	advanced       time.Time // when a batch has last left it without a failure
}

type link struct {
	batch          *batch
	chain          *chain
	earlier, later *link
}

// A place is the position of a batch in a writeOrder. It has the hashes of keys. A collision only causes a needless wait.
type place struct {
	keys, written []uint64
	flushes       bool
	quiet         bool // it has a quiet write whose client need not read a reply

	number uint64 // it follows the batches with lower ones
	state  placeState
	links  []link
	convoy uint64 // the number of the one that it has joined
	stuck  int    // the index in keys at which it was last blocked
	exit   *exit  // nil while nobody waits for it

	graceEnds time.Time // or zero
}

type placeState uint8

const (
	attended placeState = iota
	overdue
	linked
	left
)

// An exit tells the waiters for a batch that it has left.
type exit struct {
	done   chan struct{}
	failed bool // set before done is closed
}

// everything is the key that a flush writes, and that all requests for keys read.
const everything = 0

var keySeed = maphash.MakeSeed()

// add notes the keys of q, which was parsed as r. It consumes r.Keys.
func (p *place) add(q *request, r *wire.Request) {
	writes := q.kind == write
	if len(r.Key) > 0 {
		p.addKey(writes, maphash.Bytes(keySeed, r.Key))
	}
	switch r.Op {
	case wire.Get:
		for len(r.Keys) > 0 && r.NextKey() {
			p.addKey(writes, maphash.Bytes(keySeed, r.Key))
		}
	case wire.Exchange:
		p.addKey(writes, maphash.Bytes(keySeed, r.Key2))
	case wire.FlushAll:
		p.addKey(writes, everything)
		p.flushes = true
	}
	p.quiet = p.quiet || writes && q.hides != hideNothing && !q.fetches
}

func (p *place) addKey(writes bool, key uint64) {
	if len(p.keys) == 0 {
		p.keys = append(p.keys, everything)
	}
	if p.keys[len(p.keys)-1] != key {
		p.keys = append(p.keys, key)
	}
	if n := len(p.written); writes && (n == 0 || p.written[n-1] != key) {
		p.written = append(p.written, key)
	}
}

// enter puts b behind all batches so far. One with writes stays until leave.
func (o *writeOrder) enter(b *batch) {
	if len(b.written) == 0 {
		b.number = o.entered.Load() + 1
	} else {
		b.number = o.entered.Add(1)
	}
	if !b.quiet && o.suspects.Load() == 0 {
		return
	}
	o.mu.Lock()
	if b.quiet {
		o.linkLocked(b)
	}
	isOverdue := func(key uint64) bool { return b.flushes || o.overdue[key] > 0 }
	suspicious := len(o.overdue) > 0 && slices.ContainsFunc(b.keys, isOverdue)
	o.mu.Unlock()
	if suspicious {
		b.graceEnds = time.Now().Add(departureGrace)
	}
}

// graceLeft returns how long the batch must still wait for departureGrace. Its session reads ahead meanwhile, so
// that the departure of its own client is noticed in time.
func (p *place) graceLeft() time.Duration {
	if p.graceEnds.IsZero() {
		return 0
	}
	return max(0, time.Until(p.graceEnds))
}

// abandon links the writes in q, whose client has left.
func (o *writeOrder) abandon(q *queue) {
	o.mu.Lock()
	defer o.mu.Unlock()
	q.each(func(b *batch) {
		if len(b.written) > 0 && b.state < linked {
			o.linkLocked(b)
		}
	})
}

// markOverdue marks the attended writes in q up to a number, and reports whether there are others.
func (o *writeOrder) markOverdue(q *queue, number uint64) (younger bool) {
	o.mu.Lock()
	defer o.mu.Unlock()
	q.each(func(b *batch) {
		switch {
		case len(b.written) == 0, b.state != attended:
		case b.number > number:
			younger = true
		default:
			b.state = overdue
			o.countOverdueLocked(b, 1)
		}
	})
	return younger
}

func (o *writeOrder) countOverdueLocked(b *batch, n int) {
	if o.overdue == nil {
		o.overdue = map[uint64]int{}
	}
	for _, key := range b.written {
		if o.overdue[key] += n; o.overdue[key] == 0 {
			delete(o.overdue, key)
		}
	}
	o.suspects.Add(int32(n))
}

func (o *writeOrder) linkLocked(b *batch) {
	if b.state == overdue {
		o.countOverdueLocked(b, -1)
	}
	if o.chains == nil {
		o.chains = map[uint64]*chain{}
	}
	b.state = linked
	b.links = slices.Grow(b.links, len(b.written)) // The chains point into it.
	for _, key := range b.written {
		c := o.chains[key]
		if c == nil {
			c = &chain{key: key}
			o.chains[key] = c
		}
		c.insert(b)
	}
	o.linked.Add(1)
	b.session.linked.Add(1)
}

// insert gives b a link in c, unless it has one.
func (c *chain) insert(b *batch) {
	earlier, later := c.newest, (*link)(nil)
	for earlier != nil && earlier.batch.number > b.number {
		earlier, later = earlier.earlier, earlier
	}
	if earlier == nil || earlier.batch != b {
		b.links = append(b.links, link{batch: b, chain: c})
		l := &b.links[len(b.links)-1]
		c.connect(earlier, l)
		c.connect(l, later)
	}
}

// connect makes two links neighbors. nil is an end of the chain.
func (c *chain) connect(earlier, later *link) {
	if earlier == nil {
		c.oldest = later
	} else {
		earlier.later = later
	}
	if later == nil {
		c.newest = earlier
	} else {
		later.earlier = earlier
	}
}

// leave is called when the writes of b are finished, or have failed. It may be repeated.
func (o *writeOrder) leave(b *batch, failed bool) {
	if len(b.written) == 0 {
		return
	}
	o.mu.Lock()
	defer o.mu.Unlock()
	switch b.state {
	case overdue:
		o.countOverdueLocked(b, -1)
	case linked:
		o.unlinkLocked(b, failed)
	}
	b.state = left
	if b.exit != nil {
		b.session.out.awaited.Add(-1)
		b.exit.failed = failed
		close(b.exit.done)
		b.exit = nil
	}
}

func (o *writeOrder) unlinkLocked(b *batch, failed bool) {
	now := time.Now()
	for i := range b.links {
		l := &b.links[i]
		l.chain.connect(l.earlier, l.later)
		if !failed {
			l.chain.advanced = now
		}
		if l.chain.oldest == nil {
			delete(o.chains, l.chain.key)
		}
	}
	clear(b.links)
	b.links = b.links[:0]
	b.session.linked.Add(-1)
	o.linked.Add(-1)
}

// obstacleLocked returns a chain with an earlier write that is not in the newest convoy, or nil if b may join that.
func (o *writeOrder) obstacleLocked(b *batch) *chain {
	if b.flushes {
		for _, c := range o.chains { // Any of them will do.
			if o.blocksLocked(c, b) {
				return c
			}
		}
		return nil
	}
	for range b.keys {
		if c := o.chains[b.keys[b.stuck]]; c != nil && o.blocksLocked(c, b) {
			return c
		}
		b.stuck = (b.stuck + 1) % len(b.keys)
	}
	return nil
}

func (o *writeOrder) blocksLocked(c *chain, b *batch) bool {
	l := c.oldest
	if l.batch.convoy == o.convoys {
		l = c.boarded.later
	}
	return l != nil && l.batch.number < b.number
}

// awaitLocked returns the exit of a batch in c that b has to wait for. If b is in c, that is its predecessor, so that
// each exit wakes few waiters.
func (c *chain) awaitLocked(b *batch) *exit {
	blocker := c.oldest.batch
	if i := slices.IndexFunc(b.links, func(l link) bool { return l.chain == c }); i >= 0 {
		blocker = b.links[i].earlier.batch
	}
	if blocker.exit == nil {
		blocker.exit = &exit{done: make(chan struct{})}
		blocker.session.out.urge()
	}
	return blocker.exit
}
