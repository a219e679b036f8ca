package store

import "sync/atomic"

// A clock is the time of a Table, in Unix milliseconds. It is the latest time that any caller has passed in,
// so an item that has expired for one request has expired for all later ones. It goes back only through a
// logged reset or a change of leader, and replay therefore never reads a real clock.
//
// Invariant: lastExpiry <= latest.
type clock struct {
	// latest is the present time.
	latest atomic.Int64

	// wall is nil until the first reset. Afterwards, latest does not advance beyond the time that it returns.
	wall atomic.Pointer[func() int64]

	// lastExpiry is the latest expiry time that has removed or hidden an item.
	lastExpiry atomic.Int64

	// logged is a time that a recovery is known to reach. Table.appendMu guards it.
	logged int64
}

func (c *clock) now() int64 { return c.latest.Load() }

// advance moves the clock to now, if that is later, and returns the present time.
func (c *clock) advance(now int64) int64 {
	if last := c.latest.Load(); now <= last {
		return last
	}
	return c.raise(now)
}

// raise is the slow path of advance.
func (c *clock) raise(now int64) int64 {
	for {
		last := c.latest.Load()
		// A caller may have read its time before a reset. That time must not
		// come back, since it would expire everything written after the reset.
		if wall := c.wall.Load(); wall != nil {
			now = min(now, (*wall)())
		}
		if now <= last {
			return last
		}
		if c.latest.CompareAndSwap(last, now) {
			return now
		}
	}
}

// notAfterReset limits a time that the caller read before it took its lock, because the clock may have been
// reset in between.
func (c *clock) notAfterReset(now int64) int64 { return min(now, c.now()) }

// limitTo keeps the clock from advancing beyond wall.
func (c *clock) limitTo(wall func() int64) { c.wall.Store(&wall) }

// reset sets the clock back. The caller holds all of the Table's locks, and then removes the expired items.
func (c *clock) reset(to int64) {
	c.latest.Store(to)
	c.lastExpiry.Store(0)
	c.logged = to
}

// follow sets the clock to a leader's time, which may be earlier, and undoes limitTo.
func (c *clock) follow(to int64) {
	c.wall.Store(nil)
	c.latest.Store(to)
	for {
		last := c.lastExpiry.Load()
		if last <= to || c.lastExpiry.CompareAndSwap(last, to) {
			return
		}
	}
}

// expires reports whether v has expired, and notes it if so. The stripe of v is locked.
func (c *clock) expires(v *view, now int64) bool {
	if !v.expired(now) {
		return false
	}
	c.noteExpiry(v.Expiry)
	return true
}

// noteExpiry records that an item has expired. Its stripe is locked.
func (c *clock) noteExpiry(expiry int64) {
	for {
		last := c.lastExpiry.Load()
		if expiry <= last || c.lastExpiry.CompareAndSwap(last, expiry) {
			return
		}
	}
}

func (c *clock) latestExpiry() int64 { return c.lastExpiry.Load() }

// noteLogged records that a recovery will reach the given time. The caller holds Table.appendMu.
func (c *clock) noteLogged(now int64) {
	if c.logged != now { // A store for each write would take the cache line of latest from all readers.
		c.logged = now
	}
}

// save passes the latest expiry time to saver, unless a recovery would reach it anyway. The caller holds
// Table.appendMu.
func (c *clock) save(saver TimeSaver) {
	expiry := c.lastExpiry.Load()
	if expiry > max(c.logged, saver.SavedTime()) {
		saver.SaveTime(expiry)
	}
}
