// Package clock implements logical clocks, which order events in a system
// without a common physical clock.
//
// One event happened before another if it could have caused it: it came earlier on
// the same node, or a chain of messages leads from the one to the other.
//
//	Lamport  a happened before b  =>   a's time is smaller
//	Vector   a happened before b  <=>  a's vector is smaller
//
// Sources: L. Lamport, Time, Clocks, and the Ordering of Events in a Distributed
// System, 1978; C. Fidge, Timestamps in Message-Passing Systems, 1988; F. Mattern,
// Virtual Time and Global States of Distributed Systems, 1988.
package clock

// Lamport is a scalar logical clock. The zero value is one before any event.
type Lamport uint64

// Tick advances the clock by one for a local event or a send, and returns the new time. A message
// carries the time of its send.
func (l *Lamport) Tick() Lamport {
	*l++
	return *l
}

// Receive advances the clock past both its own time and a message's timestamp t, and returns the
// new time.
func (l *Lamport) Receive(t Lamport) Lamport {
	*l = max(*l, t) + 1
	return *l
}

// Vector counts the events of each node that one can know of. Nodes are numbered
// from 0. The zero value is one before any event.
type Vector []uint64

// Tick returns the vector of node's next event: its own entry grows by one. v does not change.
func (v Vector) Tick(node int) Vector {
	next := make(Vector, max(len(v), node+1))
	copy(next, v)
	next[node]++
	return next
}

// Receive returns the vector after node has received a message with the timestamp other: the
// larger of each pair of entries, and one more in its own. v does not change.
func (v Vector) Receive(node int, other Vector) Vector {
	next := make(Vector, max(len(v), len(other), node+1))
	copy(next, v)
	for i, n := range other {
		next[i] = max(next[i], n)
	}
	next[node]++
	return next
}

// Before reports whether the event at v happened before the one at other.
func (v Vector) Before(other Vector) bool {
	smaller := false
	for i := range max(len(v), len(other)) {
		switch a, b := v.at(i), other.at(i); {
		case a > b:
			return false
		case a < b:
			smaller = true
		}
	}
	return smaller
}

func (v Vector) at(i int) uint64 {
	if i < len(v) {
		return v[i]
	}
	return 0
}
