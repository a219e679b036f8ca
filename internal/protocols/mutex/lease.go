package mutex

import (
	"slices"
	"time"
)

// renew takes the answer of a peer in our view: it lengthens the lease on which we hold
// our locks, and enter new ones.
func (m *Member) renew(p *peer, s *presence) {
	m.lose(func(l *lock) bool { return l.View < s.Joined }) // it has been in a view without us since
	if s.Got.Life == m.life {
		p.Answered = max(p.Answered, s.Got.Time)
		if !s.Lonely { // it cannot propose a view without those whom it misses: we leave it out
			p.Alive = max(p.Alive, s.Got.Time+m.patience())
		}
	}
}

// leased reports whether we may hold a lock until the next beat: a majority, with us, has
// answered something that we sent less than a lease ago.
func (m *Member) leased() bool {
	return m.view.has(m.classic.self) && m.answered(m.now+m.pulse()-m.lease) >= majority(m.classic.nodes)
}

// answered counts the nodes that have answered what we sent at this time or later.
func (m *Member) answered(since time.Duration) int {
	n := 1
	for _, p := range m.peers {
		if p.Answered >= since {
			n++
		}
	}
	return n
}

// Holds reports whether the node holds a lock at this time of its clock: whether its
// program is right to believe it, if it has not slept. It is for those who watch.
func (m *Member) Holds(lock string, now time.Duration) bool {
	l := find(m.classic.locks, lock)
	return l != nil && l.State == Held && m.answered(now-m.lease) >= majority(m.classic.nodes)
}

// lose takes those of the locks that we hold from the program. Who waits for one is not
// told: it asks again at its next beat, when the program knows.
func (m *Member) lose(which func(*lock) bool) {
	for i := len(m.classic.locks) - 1; i >= 0; i-- {
		if l := m.classic.locks[i]; l.State == Held && which(&l) {
			m.classic.drop(l.Name)
			m.classic.notices = append(m.classic.notices, Lost{l.Name, l.Caller, ErrLost})
		}
	}
}

// Until returns until when, by the node's clock, the locks that it holds are its own, if it
// hears nothing more. A driver that is held up between two steps tells its program by that.
func (m *Member) Until() time.Duration {
	answered := []time.Duration{m.now} // we hear ourselves
	for _, p := range m.peers {
		answered = append(answered, p.Answered)
	}
	slices.Sort(answered)
	return answered[len(answered)-majority(m.classic.nodes)] + m.lease
}
