package proxy

import (
	"errors"
	"sync/atomic"
	"time"

	"weensydb/internal/base/chans"
)

// The writes to a busy key must share commits, although each has to follow the one before. A session whose turn has
// come therefore takes along the batches that wait for its own, then those that wait for them, and so on. It sends
// them all in order on one connection, and puts the replies into the outputs of their sessions, which sleep meanwhile.

const (
	// maxConvoy limits the requests of a convoy, unless its first batch has more.
	maxConvoy = 4 * maxStamps

	// Clients that read a busy key and write it in one pipeline take a commit each; see batchLength. After so many
	// round trips, the rest of a convoy shares one, at the price of the clients whose reads would have to be repeated.
	maxRoundTrips = 16
)

var errEarlierWrite = errors.New("an earlier write to the same key is still in progress, or has failed")

// A convoy is the batches that one session executes together.
type convoy struct {
	order   *writeOrder
	leader  *session
	batches []*batch
	size    int  // in requests
	shared  bool // it has batches of other sessions
	ordered bool // it has writes

	since            time.Time // when its wait for the server began
	passed, finished int       // so many batches have left the order, and have been returned to their sessions
}

// A rider is the state of a session that concerns convoys.
type rider struct {
	linked atomic.Int32 // batches of its own in the chains

	// While these are not zero, writeOrder.mu guards them.
	parked  bool // another session may take its batches along
	boarded int  // so many batches of its queue have joined a convoy

	riding  int           // so many of those are unfinished; this belongs to the leader
	arrived chan struct{} // gets a token when that is 0 again
}

// travel has the first batch of the queue executed, and perhaps later ones. It returns them. The last may have reads left.
func (s *session) travel(first *batch) []*batch {
	o := &s.listener.order
	c := convoy{order: o, leader: s, since: time.Now()}
	batches := s.queue.peek()
	// The counters are read in this order, because a batch that is read ahead raises the first one last.
	if own := s.linked.Load(); own == o.linked.Load() {
		n := 1
		for n < len(batches) && batches[n].mayRide() {
			n++
		}
		c.batches = batches[:n]
		c.execute()
		return c.batches
	}

	if s.awaitTurn(&c, first) {
		c.execute()
	}
	batches = s.queue.peek()[:max(1, s.boarded)]
	s.boarded = 0
	return batches
}

// mayRide reports whether b can be executed together with an earlier batch.
func (b *batch) mayRide() bool { return !b.mayLogIn && b.graceLeft() == 0 }

// awaitTurn reports true when s is to lead c. Otherwise another session has executed first, or first has failed.
func (s *session) awaitTurn(c *convoy, first *batch) (leads bool) {
	o := c.order
	var obstacle *chain
	troubled := false // The last wait has ended with a failure, so other writes would only be held with this one.
	for {
		o.mu.Lock()
		s.parked = false
		if s.boarded > 0 {
			o.mu.Unlock()
			<-s.arrived
			return false
		}
		if obstacle != nil && obstacle.advanced.After(c.since) {
			c.since = obstacle.advanced
		}
		t := s.listener.target.Load()
		deadline := t.holdUntil(c.since, first.quiet)
		if troubled && !time.Now().Before(deadline) {
			o.mu.Unlock()
			s.fail(first.rest(), errEarlierWrite)
			return false
		}
		o.convoys++
		if obstacle = o.obstacleLocked(first); obstacle == nil {
			c.formLocked(!troubled)
			o.mu.Unlock()
			return true
		}

		var timeout <-chan time.Time
		if first.state != linked { // Otherwise its predecessors have earlier deadlines, and it lasts while they succeed.
			timeout = time.After(time.Until(deadline))
		}
		if s.arrived == nil {
			s.arrived = make(chan struct{}, 1)
		}
		s.parked = true
		exit := obstacle.awaitLocked(first)
		o.mu.Unlock()

		select {
		case <-s.arrived:
			return false
		case <-timeout:
			troubled = true
		case <-exit.done:
			troubled = exit.failed
		}
	}
}

// formLocked fills c, whose leader's first batch has no obstacle.
func (c *convoy) formLocked(open bool) {
	leader := c.leader
	c.boardLocked(leader, false)
	for i := 0; open && i < len(c.batches) && c.size < maxConvoy; i++ {
		for _, l := range c.batches[i].links {
			if l.later == nil || l.later.batch.convoy == c.order.convoys {
				continue
			}
			if s := l.later.batch.session; s == leader || s.parked && s.sharesLogin(leader) {
				c.boardLocked(s, false)
			}
		}
	}
	if !c.shared {
		c.boardLocked(leader, true)
		return
	}

	c.since = time.Now()
	for _, b := range c.batches {
		s := b.session
		if s.riding++; s.riding == 1 {
			s.parked = false
			s.out.urge()
		}
		if s.riding == s.boarded { // A large reply would delay the others.
			b.omitted = b.trailingFetches
		}
	}
}

// boardLocked adds the next batches of s that have no obstacle. Unless all is set, it ends with one that is linked.
func (c *convoy) boardLocked(s *session, all bool) {
	batches := s.queue.peek()
	for i := s.boarded; i < len(batches) && c.size < maxConvoy; i++ {
		if !batches[i].mayRide() || c.order.obstacleLocked(batches[i]) != nil {
			return
		}
		if !all && batches[i].state != linked {
			continue
		}
		for _, b := range batches[s.boarded : i+1] {
			b.convoy = c.order.convoys
			for j := range b.links {
				b.links[j].chain.boarded = &b.links[j]
			}
			c.batches = append(c.batches, b)
			c.size += len(b.rest())
		}
		s.boarded = i + 1
		c.shared = c.shared || s != c.leader
	}
}

func (s *session) sharesLogin(other *session) bool {
	return s.login == other.login || s.login != nil && other.login != nil && *s.login == *other.login
}

// requests returns those that the convoy executes.
func (c *convoy) requests() []request {
	var requests []request
	if len(c.batches) > 1 {
		requests = make([]request, 0, c.size)
	}
	for i, b := range c.batches {
		own := b.rest()[:len(b.rest())-b.omitted]
		b.position, b.sent, b.omitted = i, b.sent+len(own), 0
		c.ordered = c.ordered || len(b.written) > 0
		if len(c.batches) == 1 {
			return own
		}
		requests = append(requests, own...)
	}
	return requests
}

// pass lets the first n batches leave the order.
func (c *convoy) pass(n int) {
	for ; c.passed < n; c.passed++ {
		b := c.batches[c.passed]
		c.order.leave(b, b.session.failure != nil)
	}
}

// reach is called before the reply to q is read, which may take long. Nobody needs to wait for it because of an earlier
// request. sent means that no goroutine is still sending those.
func (c *convoy) reach(q *request, sent bool) {
	if sent {
		c.finish(q.batch.position)
	}
	if q.trails {
		c.pass(q.batch.position + 1)
	} else {
		c.pass(q.batch.position)
	}
}

// finish returns the first n batches to their sessions.
func (c *convoy) finish(n int) {
	c.pass(n)
	for ; c.shared && c.finished < n; c.finished++ {
		s := c.batches[c.finished].session
		switch s.riding--; {
		case s.riding > 0:
		case s != c.leader:
			s.out.awaited.Add(-1)
			chans.Signal(s.arrived)
		case n < len(c.batches):
			s.out.flush()
		}
	}
}
