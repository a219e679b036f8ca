package lock

import (
	"container/heap"
	"math"
)

// Pin keeps as it is what a prepared transaction depends on, until Unpin: with Pinned the grant
// Number does not end, neither by time nor by its holder; with Removed the message Number stays
// lent, and can be acknowledged by that transaction only.
func (t *Table) Pin(e *Effect) {
	if x := t.pinnable(e); x != nil {
		x.when().pins++
		t.begin(x, 0)
	}
}

// Unpin ends a Pin. The lease has its full length again: it ends late, never early.
func (t *Table) Unpin(e *Effect, now int64) {
	if x := t.pinnable(e); x != nil {
		x.when().pins--
		t.begin(x, max(now, t.latest))
	}
}

// pinnable returns the grant or the message that e is about, or nil if it is over.
func (t *Table) pinnable(e *Effect) timed {
	if e.Kind == Pinned {
		if g := t.held(e.Names[0], e.Number); g != nil {
			return g
		}
		return nil
	}
	if m := t.leased(e.Names[0], e.Number); m != nil {
		return m
	}
	return nil
}

// begin lets the lease of x begin anew.
func (t *Table) begin(x timed, now int64) {
	x.when().due = leaseEnd(x, now)
	heap.Fix(&t.dues, int(x.when().index))
}

// leaseEnd is when the lease of x is over that begins now.
func leaseEnd(x timed, now int64) int64 {
	if x.when().pins > 0 {
		return math.MaxInt64
	}
	if g, ok := x.(*grant); ok {
		return expiry(now, g.lease.ttl())
	}
	return expiry(now, x.(*message).lease.ttl())
}
