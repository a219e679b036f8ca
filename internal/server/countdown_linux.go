package server

import "time"

// A countdown has the sockets whose time is running, the one that has least left
// first. Each limit has its own, so that who begins to wait mostly is the last.
type countdown struct{ first, last *sock }

// A timing is a socket's place in a countdown, if it is in one.
type timing struct {
	in         *countdown
	due        time.Duration // by the loop's clock
	prev, next *sock
}

func (d *countdown) add(c *sock, due time.Duration) {
	before := d.last
	for before != nil && before.due > due {
		before = before.prev
	}
	c.timing = timing{in: d, due: due, prev: before}
	if before == nil {
		c.next, d.first = d.first, c
	} else {
		c.next, before.next = before.next, c
	}
	if c.next == nil {
		d.last = c
	} else {
		c.next.prev = c
	}
}

// stopTiming takes c out of the countdown in which it is, if any.
func (c *sock) stopTiming() {
	d := c.in
	if d == nil {
		return
	}
	if c.prev == nil {
		d.first = c.next
	} else {
		c.prev.next = c.next
	}
	if c.next == nil {
		d.last = c.prev
	} else {
		c.next.prev = c.prev
	}
	c.timing = timing{}
}

// pop returns a socket whose time is over, and takes it out, or nil.
func (d *countdown) pop(now time.Duration) *sock {
	c := d.first
	if c == nil || c.due > now {
		return nil
	}
	c.stopTiming()
	return c
}
