package proxy

import (
	"cmp"
	"errors"
	"os"
	"slices"
	"sync"
	"time"

	"weensydb/internal/base/chans"
	"weensydb/internal/clients/handshake"
	"weensydb/internal/wire"
)

const (
	// maxPooled limits the connections of a pool. Each carries one batch, and the writes of all can share an fsync.
	maxPooled = 256

	// maxDials limits concurrent handshakes. In a burst, most requests get a connection that another has returned.
	// But the waiters may keep theirs for long, so the limit rises with the connections in use, up to maxBurstDials.
	maxDials      = 4
	maxBurstDials = 32

	// Idle connections beyond minIdle are closed after maxIdleTime.
	minIdle     = 2
	maxIdleTime = time.Minute

	// The pause between two attempts grows from minPause to maxPause. After a rejected login it is loginPause.
	minPause   = 2 * time.Millisecond
	maxPause   = 50 * time.Millisecond
	loginPause = time.Second
)

var (
	errInterrupted = errors.New("the wait was interrupted")
	errNoneFree    = errors.New("no connection became free")
)

// A pool holds the connections of a target for one dialect. It is safe for concurrent use.
type pool struct {
	target  *target
	dialect wire.Dialect

	mu      sync.Mutex       // guards the rest
	idle    []*upstream      // the most recently used last
	waiters []chan *upstream // oldest first; each has room for one
	size    int              // of the counted connections and the dialers
	aside   int              // borrowed connections that are not counted
	dialers int
	failure error // of the last attempt to connect

	newestNext bool // alternates
}

// borrow returns a connection, which the caller passes to giveBack or discard. It fails with errInterrupted if
// interrupt is closed or the target is.
func (p *pool) borrow(deadline time.Time, interrupt <-chan struct{}) (*upstream, error) {
	u, waiter := p.takeOrQueue()
	if u != nil {
		return u, nil
	}
	timer := time.NewTimer(time.Until(deadline))
	defer timer.Stop()
	err := errInterrupted
	select {
	case u := <-waiter:
		return u, nil
	case <-interrupt:
	case <-p.target.life.Done():
	case <-timer.C:
		err = os.ErrDeadlineExceeded
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	i := slices.Index(p.waiters, waiter)
	if i < 0 {
		return <-waiter, nil
	}
	p.waiters = slices.Delete(p.waiters, i, i+1)
	if err != errInterrupted {
		err = cmp.Or(p.failure, errNoneFree)
	}
	return nil, err
}

func (p *pool) takeOrQueue() (*upstream, chan *upstream) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for n := len(p.idle); n > 0; n-- {
		u := p.idle[n-1]
		p.idle = slices.Delete(p.idle, n-1, n)
		if !u.outdated() {
			return u, nil
		}
		p.size--
		u.close()
	}
	waiter := make(chan *upstream, 1)
	p.waiters = append(p.waiters, waiter)
	p.growLocked()
	return nil, waiter
}

// growLocked starts dialers for the waiters that have none.
func (p *pool) growLocked() {
	limit := min(maxDials+p.aside+(p.size-p.dialers)/2, maxBurstDials)
	for p.dialers < min(len(p.waiters), limit) && p.size < maxPooled && p.target.life.Err() == nil {
		p.dialers++
		p.size++
		go p.dial()
	}
}

// dial tries to add a connection for as long as a session waits.
func (p *pool) dial() {
	life := p.target.life
	backoff := handshake.NewBackoff(minPause, maxPause)
	u, err := p.connect()
	for ; err != nil && p.noteFailure(err); u, err = p.connect() {
		if errors.Is(err, handshake.ErrAuth) {
			chans.Sleep(life, loginPause)
		}
		backoff.Pause(life)
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	p.dialers--
	p.size--
	if p.failure = err; err == nil {
		p.offerLocked(u)
	}
	p.growLocked()
}

func (p *pool) connect() (*upstream, error) {
	u, err := p.target.dial(p.target.life, p.dialect, nil)
	if err != nil {
		return nil, err
	}
	if err := u.renew(shortLease); err != nil {
		u.close()
		return nil, err
	}
	u.roundTrip = time.Since(u.renewed)
	u.rest() // it may be idle before its first use
	return u, nil
}

// noteFailure reports whether another attempt is needed.
func (p *pool) noteFailure(err error) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.failure = err
	return len(p.waiters) >= p.dialers && p.target.life.Err() == nil
}

// giveBack takes a connection on which everything is answered.
func (p *pool) giveBack(u *upstream) {
	u.rest()
	p.mu.Lock()
	defer p.mu.Unlock()
	p.uncountLocked(u)
	p.offerLocked(u)
	p.growLocked()
}

func (p *pool) offerLocked(u *upstream) {
	if u.outdated() || p.size >= maxPooled {
		u.close()
		return
	}
	u.counted = true
	p.size++
	if len(p.waiters) == 0 {
		p.idle = append(p.idle, u)
		return
	}
	// While slow clients keep connections, most waiters may be like them. A newcomer then need not wait for all of those.
	if p.newestNext = p.aside > 0 && !p.newestNext; p.newestNext {
		last := len(p.waiters) - 1
		p.waiters[last] <- u
		p.waiters = slices.Delete(p.waiters, last, last+1)
		return
	}
	p.waiters[0] <- u
	p.waiters[0] = nil
	p.waiters = p.waiters[1:]
}

func (p *pool) discard(u *upstream) {
	u.close()
	p.mu.Lock()
	defer p.mu.Unlock()
	p.uncountLocked(u)
	p.growLocked()
}

// setAside lets the pool replace a borrowed connection that has to wait for its client.
func (p *pool) setAside(u *upstream) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if u.counted {
		p.uncountLocked(u)
		p.aside++
		p.growLocked()
	}
}

func (p *pool) uncountLocked(u *upstream) {
	if u.counted {
		u.counted = false
		p.size--
	} else {
		p.aside--
	}
}

// trim closes the idle connections that are outdated, or have been idle for longer than age and exceed the number to keep.
func (p *pool) trim(keep int, age time.Duration) {
	p.mu.Lock()
	defer p.mu.Unlock()
	surplus := len(p.idle) - keep
	p.idle = slices.DeleteFunc(p.idle, func(u *upstream) bool {
		unneeded := surplus > 0 && time.Since(u.idleSince) >= age
		if !unneeded && !u.outdated() {
			return false
		}
		surplus--
		p.size--
		u.close()
		return true
	})
}

func (p *pool) state() (connections, waiters int) {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.size - p.dialers, len(p.waiters)
}
