// Package order makes the writes that enter a node and share a key execute in the order in which they have entered.
//
// A write that executes at once needs only Queue.Has. Any other takes a Place, and keeps it until it has executed,
// has failed, or waits for a key that a prepared transaction holds. It may start when no earlier Place has one of its
// keys. It may also follow an earlier write on the same Lane, so that a hot key takes many writes per round trip.
//
// A Place takes all of its keys at once, so there is no deadlock. Its owner must wait neither for a client nor for memory.
package order

import (
	"math"
	"slices"
	"strings"
	"sync/atomic"

	"weensydb/internal/base/lockcheck"
)

// A Lane is a path to a leader. Two writes to a key that are sent on the same Lane reach the same leader.
type Lane struct {
	Channel any
	Part
}

// A Part says how the requests of a Place were divided among shards. It is zero without shards.
type Part struct {
	Division    uint64 // changes when slots move
	Coordinated bool   // the request spans shards
}

// A sending is the latest message with writes of a Place on a Lane.
type sending struct {
	lane   Lane
	number uint64
}

// KeyCost is the memory of each key in a Place, in bytes, apart from the key itself.
const KeyCost = 96

// Mailbox precedes the name of a mailbox to make a key, which no bulk delete has.
const Mailbox = "\x00mailbox\x00"

// A Queue holds the Places of a node. The zero value is ready for use, and it is safe for concurrent use.
type Queue struct {
	size     atomic.Int32  // the number of Places
	executed atomic.Uint64 // the highest number of a Place that has been executed; written under mu

	mu       lockcheck.Mutex // guards the rest, and the Places
	entered  uint64
	newest   map[string]*link
	prefixes []*Place
	woken    []func() // for unlock to call
}

// A Place is the position of consecutive writes of one client. A nil Place never waits.
type Place struct {
	queue     *Queue
	number    uint64 // even, unless it is a Rank
	links     []link
	prefix    string // without links, the Place has all keys with this prefix
	sent      []sending
	executed  bool // see SetExecuted
	left      bool
	displaced bool   // see Displaced
	wake      func() // while it waits
	blocker   *Place // it cannot be woken before that has left; may be nil

	oneLink    [1]link // these save allocations for a single write
	oneSending [1]sending
}

// A link is a Place's element in the list of one key.
type link struct {
	key            string
	place          *Place
	earlier, later *link
}

func (l *link) unexecuted() bool { return l != nil && !l.place.executed }

func (p *Place) deletes(key string) bool {
	return strings.HasPrefix(key, p.prefix) && !strings.HasPrefix(key, Mailbox)
}

// Empty reports whether there is no Place. It takes no lock.
func (q *Queue) Empty() bool { return q.size.Load() == 0 }

// Has reports whether a Place has key.
func (q *Queue) Has(key string) bool {
	q.mu.Lock()
	defer q.mu.Unlock()
	return q.newest[key].unexecuted() || q.prefixLocked(key, math.MaxUint64) != nil
}

// prefixLocked returns a Place with a prefix of key and a number below limit, or nil.
func (q *Queue) prefixLocked(key string, limit uint64) *Place {
	for _, p := range q.prefixes {
		if p.number < limit && p.deletes(key) {
			return p
		}
	}
	return nil
}

// Enter returns a new Place for keys. Without keys, it is for a bulk delete of all keys with prefix.
func (q *Queue) Enter(keys []string, prefix string) *Place {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.entered += 2
	return q.insertLocked(q.entered, keys, prefix)
}

// Rank returns the position among the Places of a write that has just been executed: after those that it may have
// disregarded, and before the rest of its own Place, which may be nil.
func (q *Queue) Rank(own *Place) uint64 {
	rank := q.executed.Load() + 1
	if own != nil {
		return min(rank, own.number-1)
	}
	return rank
}

// Reenter is Enter for writes of one Rank that may have to be executed again. Without keys, it is for a flush. The
// caller keeps the order among those of equal Rank.
func (q *Queue) Reenter(rank uint64, keys []string) *Place {
	q.mu.Lock()
	defer q.mu.Unlock()
	for _, deletion := range q.prefixes {
		deletion.displaced = true
	}
	return q.insertLocked(rank, keys, "")
}

// Displaced reports whether Reenter has been called since the last call, or since the bulk delete p has entered.
func (p *Place) Displaced() bool {
	if p == nil {
		return false
	}
	p.queue.mu.Lock()
	defer p.queue.mu.Unlock()
	displaced := p.displaced
	p.displaced = false
	return displaced
}

func (q *Queue) insertLocked(number uint64, keys []string, prefix string) *Place {
	p := &Place{queue: q, number: number, prefix: prefix}
	p.links, p.sent = slices.Grow(p.oneLink[:0], len(keys)), p.oneSending[:0]
	q.size.Add(1)
	if q.newest == nil {
		q.newest = map[string]*link{}
	}
	if len(keys) == 0 {
		q.prefixes = append(q.prefixes, p)
	}
	for _, key := range keys {
		earlier, later := q.newest[key], (*link)(nil)
		for earlier != nil && earlier.place.number > number {
			earlier, later = earlier.earlier, earlier
		}
		if earlier != nil && earlier.place == p {
			continue
		}
		p.links = append(p.links, link{key: key, place: p, earlier: earlier, later: later})
		added := &p.links[len(p.links)-1]
		if later != nil {
			later.earlier = added
		} else {
			q.newest[key] = added
		}
		if earlier != nil {
			earlier.later = added
		}
	}
	return p
}

// Await reports whether no earlier Place has a key of p. Otherwise it calls wake, unless that is nil, when
// none has or p has left. wake must not block.
func (p *Place) Await(wake func()) bool {
	if p == nil {
		return true
	}
	p.queue.mu.Lock()
	defer p.queue.mu.Unlock()
	p.blocker = p.blockerLocked()
	if p.blocker != nil {
		p.wake = wake
	}
	return p.blocker == nil
}

// Send is Await for a message with a number, which has the keys of p that has accepts, or all if that is nil. It also
// succeeds if the earlier writes are on the same lane, and returns their numbers. A message that is repeated follows
// only those that were repeated too, because the others may be the reason for its refusal.
func (p *Place) Send(lane Lane, number uint64, has func(key string) bool, wake func()) (follows []uint64, ok bool) {
	p.queue.mu.Lock()
	defer p.queue.mu.Unlock()
	ok = len(p.links) > 0 || p.blockerLocked() == nil
	for _, l := range p.links {
		ok = ok && p.queue.prefixLocked(l.key, p.number) == nil
		if l.earlier != nil && (has == nil || has(l.key)) {
			earlier := l.earlier.place.numberLocked(lane)
			ok = ok && earlier > p.numberLocked(lane)
			follows = append(follows, earlier)
		}
	}
	if !ok {
		p.wake = wake
	} else {
		p.sent = slices.DeleteFunc(p.sent, func(s sending) bool { return s.lane == lane })
		p.sent = append(p.sent, sending{lane, number})
	}
	return slices.Compact(follows), ok
}

// numberLocked returns that of the latest message of p on a lane, or 0.
func (p *Place) numberLocked(lane Lane) uint64 {
	for _, s := range p.sent {
		if s.lane == lane {
			return s.number
		}
	}
	return 0
}

// blockerLocked returns an earlier Place that has a key of p, or nil.
func (p *Place) blockerLocked() *Place {
	if p.blocker != nil && !p.blocker.left && !p.blocker.executed {
		return p.blocker
	}
	if len(p.links) == 0 && !p.left {
		return p.prefixBlockerLocked()
	}
	for _, l := range p.links {
		if l.earlier.unexecuted() {
			return l.earlier.place
		}
		if deletion := p.queue.prefixLocked(l.key, p.number); deletion != nil {
			return deletion
		}
	}
	return nil
}

// prefixBlockerLocked ignores other bulk deletes, because their order does not change the result.
func (p *Place) prefixBlockerLocked() (newest *Place) {
	for key, l := range p.queue.newest {
		for ; l != nil && p.deletes(key); l = l.earlier {
			if l.place.number < p.number && (newest == nil || l.place.number > newest.number) {
				newest = l.place
			}
		}
	}
	return newest
}

// SetExecuted says whether this node has executed the writes of p as the leader. They may still be repeated on another,
// so only Has and Await then disregard p. Otherwise a leader would never again write a hot key directly.
func (p *Place) SetExecuted(executed bool) {
	p.queue.mu.Lock()
	defer p.queue.mu.Unlock()
	p.executed = executed
	if executed {
		p.queue.executed.Store(max(p.queue.executed.Load(), p.number))
	}
}

// Leave removes p. It may be called more than once.
func (p *Place) Leave() {
	if p == nil {
		return
	}
	p.queue.mu.Lock()
	defer p.queue.unlock()
	p.leaveLocked()
}

// Disband is Leave for p and all later Places that have one of its keys. It is for a key that stays held, whose
// writers would otherwise time out one after another.
func (p *Place) Disband() {
	if p == nil {
		return
	}
	p.queue.mu.Lock()
	defer p.queue.unlock()
	for i := range p.links {
		for l := &p.links[i]; l.later != nil; {
			l.later.place.leaveLocked()
		}
	}
	p.leaveLocked()
}

func (p *Place) leaveLocked() {
	if p.left {
		return
	}
	q, links := p.queue, p.links
	p.left, p.links, p.blocker = true, nil, nil
	q.size.Add(-1)
	p.wakeLocked()
	for _, l := range links {
		q.unlinkLocked(l)
	}
	for _, l := range links {
		if l.later != nil {
			l.later.place.wakeLocked()
		}
	}
	clear(links) // or p would keep all later Places in memory
	if len(links) == 0 {
		q.prefixes = slices.DeleteFunc(q.prefixes, func(other *Place) bool { return other == p })
		for _, l := range q.newest {
			for ; l != nil; l = l.earlier {
				l.place.wakeLocked()
			}
		}
	}
	for _, other := range q.prefixes {
		other.wakeLocked()
	}
}

func (q *Queue) unlinkLocked(l link) {
	if l.earlier != nil {
		l.earlier.later = l.later
	}
	switch {
	case l.later != nil:
		l.later.earlier = l.earlier
	case l.earlier != nil:
		q.newest[l.key] = l.earlier
	default:
		delete(q.newest, l.key)
	}
}

// wakeLocked ends the wait of p, if it has one that is over.
func (p *Place) wakeLocked() {
	if p.wake == nil {
		return
	}
	if p.blocker = p.blockerLocked(); p.blocker == nil {
		p.queue.woken = append(p.queue.woken, p.wake)
		p.wake = nil
	}
}

// unlock releases mu, and then wakes the waiters.
func (q *Queue) unlock() {
	woken := q.woken
	q.woken = nil
	q.mu.Unlock()
	for _, wake := range woken {
		wake()
	}
}
