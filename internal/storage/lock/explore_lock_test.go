package lock

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
)

// The moves of each client, and then those behind the clients.
const (
	askA move = iota
	askB
	askBoth
	renew
	unlock
	vanish // disconnect, while waiting or holding
	repeat // send the request again, on another connection
	lockActs
)

const (
	lockNext move = explorers*lockActs + iota // the owner asks Next once
	lockTick
	lockMoves
)

var wishes = [][]string{askA: {"a"}, askB: {"b"}, askBoth: {"a", "b"}}

// locks is the scene of clients that lock two names, together or one of them.
type locks struct {
	stage
	clients [explorers]lockClient
	holders map[string]uint64 // the fence with which a name is held
	since   map[uint64]int64  // when the lease of a fence began
	fences  map[string]uint64 // the largest that a name ever had
	asked   int
}

// lockClient is one client as it sees itself.
type lockClient struct {
	waiter  *Waiter
	request *Request
	names   []string
	fence   uint64
}

func newLocks(v variant) *locks {
	return &locks{
		stage:   stage{variant: v, table: New(Options{})},
		holders: map[string]uint64{}, since: map[uint64]int64{}, fences: map[string]uint64{},
	}
}

func (s *locks) say(m move) string {
	switch m {
	case lockNext:
		return "next"
	case lockTick:
		return "tick"
	}
	return fmt.Sprint(m/lockActs, [...]string{": lock a", ": lock b", ": lock a b", ": renew", ": unlock", ": vanish", ": repeat"}[m%lockActs])
}

func (s *locks) play(m move) bool {
	switch m {
	case lockNext:
		d, ok := s.next(s.table, s.now)
		if ok {
			s.done(&d, -1)
		}
		return ok
	case lockTick:
		return s.tick()
	}
	n := int(m / lockActs)
	c := &s.clients[n]
	switch act := m % lockActs; {
	case act <= askBoth && c.request == nil:
		s.ask(n, wishes[act])
	case act == renew && c.fence != 0:
		s.hold(n, Renew)
	case act == unlock && c.fence != 0:
		s.hold(n, Unlock)
		*c = lockClient{}
	case act == repeat && c.request != nil:
		s.repeat(n)
	case act == vanish && c.waiter != nil:
		s.leave(s.table, c.waiter)
		s.gone(n)
	case act == vanish && c.fence != 0:
		*c = lockClient{} // the grant stays until its lease is over
	default:
		return false
	}
	return true
}

func (s *locks) ask(n int, names []string) {
	s.asked++
	r := &Request{Op: Lock, Names: names, TTL: lease, Wait: lease + 1, ID: strconv.Itoa(s.asked)}
	s.clients[n] = lockClient{request: r, names: names}
	d := s.decide(s.table, r, s.now)
	if d.Status == Busy {
		s.clients[n].waiter, _ = s.table.Wait(r, n, s.now)
		s.queue = append(s.queue, n)
		return
	}
	s.done(&d, n)
}

// hold renews or ends what a client believes to hold.
func (s *locks) hold(n int, op Op) {
	c := &s.clients[n]
	d := s.decide(s.table, &Request{Op: op, Names: c.names[len(c.names)-1:], Number: c.fence, TTL: lease}, s.now)
	s.check((d.Status == OK) == (s.holders[c.names[0]] == c.fence), "L4: a grant is renewed and given back by its fence alone")
	if d.Status == OK {
		s.done(&d, n)
	}
}

// repeat sends a request again: the client has lost its connection, and the owner
// learns of that later.
func (s *locks) repeat(n int) {
	const same = "L9: a repeated request is the same one"
	c := &s.clients[n]
	d := s.decide(s.table, c.request, s.now)
	switch {
	case c.waiter != nil:
		s.check(d.Status == Busy, same)
		again, former := s.table.Wait(c.request, n, s.now)
		s.check(former == c.waiter, same)
		s.leave(s.table, former)
		c.waiter = again
	case s.holders[c.names[0]] == c.fence:
		s.check(d.Status == OK && d.Number == c.fence && d.Effect.Kind == 0, same)
		s.check(d.TTL == 0 || s.now+d.TTL <= s.since[c.fence]+lease, "L5: no lease ends early")
	default:
		s.check(d.Status == Lost, same)
	}
}

func (s *locks) gone(n int) {
	s.dequeue(n)
	s.clients[n] = lockClient{}
}

// done commits a decision, and learns from it.
func (s *locks) done(d *Decision, n int) {
	n = s.commit(d, n)
	switch fence := d.Effect.Number; d.Effect.Kind {
	case Grant:
		s.granted(n, d)
	case Renewed:
		s.since[fence] = s.now
	case Released, Expired:
		s.check(d.Effect.Kind != Expired || s.now > s.since[fence]+lease, "L5: no lease ends early")
		for name, holder := range s.holders {
			if holder == fence {
				delete(s.holders, name)
			}
		}
	case 0:
		s.patient(d)
		s.gone(n)
	}
}

func (s *locks) granted(n int, d *Decision) {
	names, fence := d.Effect.Names, d.Number
	for _, name := range names {
		s.check(s.holders[name] == 0, "L1: at most one holds a name")
		s.check(fence > s.fences[name], "L2: fences grow")
		s.holders[name], s.fences[name] = fence, fence
	}
	for _, earlier := range s.queue {
		if earlier == n {
			break
		}
		s.check(!overlap(names, s.clients[earlier].names), "L3: nobody passes one who waits")
	}
	s.dequeue(n)
	s.clients[n] = lockClient{request: s.clients[n].request, names: names, fence: fence}
	s.since[fence] = s.now
}

func overlap(a, b []string) bool {
	return slices.ContainsFunc(a, func(name string) bool { return slices.Contains(b, name) })
}

func (s *locks) inspect() {
	held := s.table.HeldIn(Range{}, s.now)
	s.check(len(held) == len(s.holders), "L6: a grant is all of its names, to its end")
	for _, h := range held {
		s.check(s.holders[h.Name] == h.Fence, "L6: a grant is all of its names, to its end")
	}
	for _, name := range []string{"a", "b"} {
		writers := 0
		for _, c := range s.clients {
			if c.fence != 0 && slices.Contains(c.names, name) && s.decide(s.table, &Request{Op: Fence, Names: []string{name}, Number: c.fence}, s.now).Status == OK {
				writers++
			}
		}
		s.check(writers <= 1, "L1: at most one holds a name")
		for fence := range s.position {
			d := s.decide(s.table, &Request{Op: Unlock, Names: []string{name}, Number: fence + 1}, s.now)
			s.check((d.Status == OK) == (s.holders[name] == fence+1), "L4: a grant is renewed and given back by its fence alone")
		}
	}
	s.replayed()
	if !s.settled() {
		return
	}
	for i, n := range s.queue {
		names := s.clients[n].names
		blocked := slices.ContainsFunc(names, func(name string) bool { return s.holders[name] != 0 })
		for _, earlier := range s.queue[:i] {
			blocked = blocked || overlap(names, s.clients[earlier].names)
		}
		s.check(blocked, "L7: who waits, waits for a holder or for one who came before")
	}
}

var swapNames = strings.NewReplacer("[a]", "[b]", "[b]", "[a]")

// state leaves out the IDs, since none is used for two requests; and it is the same if
// the two names are swapped.
func (s *locks) state() string {
	var parts []string
	for n, c := range s.clients {
		switch {
		case c.waiter != nil:
			parts = append(parts, fmt.Sprint("waits", c.names, slices.Index(s.queue, n), s.rank(c.waiter.due), s.turn(c.waiter)))
		case c.fence != 0 && s.holders[c.names[0]] == c.fence:
			parts = append(parts, fmt.Sprint("holds", c.names))
		case c.fence != 0:
			parts = append(parts, "lost")
		}
	}
	for _, x := range s.table.dues {
		if g, ok := x.(*grant); ok {
			parts = append(parts, fmt.Sprint("held", g.names, s.rank(g.due)))
		}
	}
	mirrored := make([]string, len(parts))
	for i, p := range parts {
		mirrored[i] = swapNames.Replace(p)
	}
	slices.Sort(parts)
	slices.Sort(mirrored)
	return min(strings.Join(parts, ";"), strings.Join(mirrored, ";"))
}
