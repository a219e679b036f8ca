package mutex

import (
	"slices"

	"weensydb/internal/protocols/clock"
	"weensydb/machine"
)

// State is what a node has to do with a lock.
type State string

// The states of the paper.
const (
	Released State = "RELEASED" // nothing
	Wanted   State = "WANTED"   // it has asked for it
	Held     State = "HELD"     // it is in its critical section
)

// A request is known by when it was made, by Lamport's clock, and by whom.
type request struct {
	Time clock.Lamport  `json:"time"`
	Node machine.NodeID `json:"node"`
}

// before orders requests by their timestamps. The node's name breaks a tie.
func (r request) before(other request) bool {
	return r.Time < other.Time || r.Time == other.Time && r.Node < other.Node
}

// lock is the algorithm of Ricart and Agrawala: what one node knows of one lock.
// A node that has no use for a lock keeps nothing of it, and replies to everybody.
type lock struct {
	Name     string           `json:"name"`
	Caller   uint64           `json:"caller"`
	State    State            `json:"state"`
	Request  request          `json:"request"`            // its own, if it is WANTED or HELD
	Awaits   []machine.NodeID `json:"awaits,omitempty"`   // who has not replied to it
	Deferred []request        `json:"deferred,omitempty"` // of others, that get their reply at the release
	View     uint64           `json:"view,omitempty"`     // of a Member: in which it has asked
}

// ask begins a request. Every peer has to reply to it.
func (l *lock) ask(r request, peers []machine.NodeID) {
	l.State, l.Request, l.Awaits = Wanted, r, slices.Clone(peers)
}

// asked handles another node's request, and reports whether to reply now. The reply is deferred
// if this node holds the lock, or wants it and has the earlier request.
func (l *lock) asked(r request) bool {
	if l.State == Held || l.State == Wanted && l.Request.before(r) {
		l.postpone(r)
		return false
	}
	return true
}

// postpone keeps the newest request of each peer: older ones it has withdrawn.
func (l *lock) postpone(r request) {
	i := slices.IndexFunc(l.Deferred, func(d request) bool { return d.Node == r.Node })
	switch {
	case i < 0:
		l.Deferred = append(l.Deferred, r)
	case l.Deferred[i].Time < r.Time:
		l.Deferred[i] = r
	}
}

// replied takes a reply to the request that was made at this time. One to an
// earlier request, which was withdrawn, says nothing about this one.
func (l *lock) replied(from machine.NodeID, to clock.Lamport) {
	if l.State == Wanted && l.Request.Time == to {
		l.Awaits = slices.DeleteFunc(l.Awaits, func(id machine.NodeID) bool { return id == from })
	}
}

// enter reports whether the node enters its critical section now: all have replied.
func (l *lock) enter() bool {
	if l.State != Wanted || len(l.Awaits) > 0 {
		return false
	}
	l.State = Held
	return true
}

// forget takes a request back, as if it had never been made.
func (l *lock) forget() {
	l.State, l.Request, l.Awaits, l.Deferred = Released, request{}, nil, nil
}

func (l *lock) clone() lock {
	c := *l
	c.Awaits, c.Deferred = slices.Clone(l.Awaits), slices.Clone(l.Deferred)
	return c
}
