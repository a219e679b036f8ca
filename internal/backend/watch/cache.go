package watch

import (
	"container/list"
	"context"
	"sync"
	"sync/atomic"
	"time"
)

const (
	// linger is how long a Cache keeps changes that no Loan uses. That is longLinger while a paused watcher
	// may have their Stub, since the log may be compacted meanwhile.
	linger     = 2 * time.Second
	longLinger = time.Minute

	// unusedShare is the part of the Budget that such changes may take: a quarter.
	unusedShare = 4
)

// A Cache holds the changes of large events once, however many watchers use them, and charges them to
// a Budget. It is safe for concurrent use.
type Cache struct {
	budget    Budget
	watched   func() bool  // whether longLinger applies; may be nil
	readAhead atomic.Int64 // bytes

	mu         sync.Mutex // guards the rest, and the bodies
	bodies     map[StubID]*body
	unused     list.List // of the bodies without users, oldest first
	unusedSize int64
	expiring   bool // a timer will call expire
}

// A body is the changes of a Stub.
type body struct {
	cache *Cache
	id    StubID
	size  int64
	users atomic.Int64 // it changes under Cache.mu

	cancel  context.CancelFunc // of the fetch in progress, or nil
	waiters []func()           // for that
	changes []Change
	err     error

	place *list.Element // in Cache.unused
	since time.Time     // when it was put there
}

// NewCache returns an empty Cache.
func NewCache(b Budget) *Cache { return &Cache{budget: b, bodies: map[StubID]*body{}} }

// Peek returns the changes of s if they are in memory, or else nil. They may leave the Budget at any time.
func (s *Stub) Peek() []Change { return s.Cache.peek(s.StubID) }

func (c *Cache) peek(id StubID) []Change {
	c.mu.Lock()
	defer c.mu.Unlock()
	if b := c.bodies[id]; b != nil {
		return b.changes
	}
	return nil
}

// has reports whether changes are charged, even if they are still being fetched.
func (c *Cache) has(id StubID) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.bodies[id] != nil
}

// offer keeps changes for a while, if there is room.
func (c *Cache) offer(id StubID, changes []Change, size int64) {
	c.mu.Lock()
	defer c.mu.Unlock()
	limit := c.budget.Limit() / unusedShare
	if c.bodies[id] != nil || size > limit {
		return
	}
	c.trimLocked(limit - size)
	for c.unused.Len() > 1 && c.budget.Scarce() { // a prompt watcher may still need the latest
		c.trimLocked(c.unusedSize - 1)
	}
	for !c.budget.Borrow(size) {
		if c.unusedSize == 0 {
			return
		}
		c.trimLocked(c.unusedSize - 1)
	}
	b := &body{cache: c, id: id, size: size, changes: changes}
	c.bodies[id] = b
	c.addUnusedLocked(b)
}

// use returns the body of s for one more user. If it is not complete, wake is called when it is.
func (c *Cache) use(s *Stub, wake func()) *body {
	c.mu.Lock()
	defer c.mu.Unlock()
	b := c.bodies[s.StubID]
	if b == nil {
		c.budget.Force(s.Size)
		ctx, cancel := context.WithCancel(context.Background())
		b = &body{cache: c, id: s.StubID, size: s.Size, cancel: cancel}
		c.bodies[b.id] = b
		go func() { b.complete(s.fetch(ctx)) }()
	}
	c.removeUnusedLocked(b)
	b.users.Add(1)
	if b.cancel != nil {
		b.waiters = append(b.waiters, wake)
	}
	return b
}

// complete ends the fetch of b.
func (b *body) complete(changes []Change, err error) {
	c := b.cache
	c.mu.Lock()
	cancel, waiters := b.cancel, b.waiters
	b.cancel, b.waiters = nil, nil
	b.changes, b.err = changes, err
	if err != nil {
		c.dropLocked(b) // the next user tries again
	}
	c.mu.Unlock()
	cancel()
	for _, wake := range waiters {
		wake()
	}
}

// result reports false while b is being fetched.
func (b *body) result() (changes []Change, complete bool, err error) {
	b.cache.mu.Lock()
	defer b.cache.mu.Unlock()
	return b.changes, b.cancel == nil, b.err
}

// release undoes use.
func (b *body) release() {
	c := b.cache
	c.mu.Lock()
	defer c.mu.Unlock()
	switch {
	case b.users.Add(-1) > 0, b.err != nil:
	case b.cancel != nil:
		b.cancel()
		c.dropLocked(b)
	case c.budget.Exhausted():
		c.dropLocked(b)
	default:
		c.addUnusedLocked(b)
		c.trimLocked(c.budget.Limit() / unusedShare)
	}
}

func (c *Cache) addUnusedLocked(b *body) {
	b.place, b.since = c.unused.PushBack(b), time.Now()
	c.unusedSize += b.size
	if !c.expiring {
		c.expiring = true
		time.AfterFunc(linger, c.expire)
	}
}

func (c *Cache) removeUnusedLocked(b *body) {
	if b.place != nil {
		c.unused.Remove(b.place)
		c.unusedSize -= b.size
		b.place = nil
	}
}

// dropLocked forgets and refunds b, unless that was done.
func (c *Cache) dropLocked(b *body) {
	if c.bodies[b.id] == b {
		c.removeUnusedLocked(b)
		delete(c.bodies, b.id)
		c.budget.Refund(b.size)
	}
}

// trimLocked drops the oldest unused bodies until the others have at most size bytes.
func (c *Cache) trimLocked(size int64) {
	for c.unusedSize > size {
		c.dropLocked(c.unused.Front().Value.(*body))
	}
}

// expire repeats as long as there are unused bodies.
func (c *Cache) expire() {
	keep := linger
	if c.watched != nil && c.watched() && !c.budget.Exhausted() {
		keep = longLinger
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	for c.unused.Len() > 0 {
		oldest := c.unused.Front().Value.(*body)
		if time.Since(oldest.since) < keep {
			time.AfterFunc(linger/4, c.expire)
			return
		}
		c.dropLocked(oldest)
	}
	c.expiring = false
}
