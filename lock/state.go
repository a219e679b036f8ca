package lock

import (
	"cmp"
	"strings"
)

// State returns the shortest history that leads to what there is now, waiters
// excepted, for a snapshot: replayed into an empty Table in the order of Compare it
// gives this one. The changes come in no order, so that they can be sorted when the
// Table is not locked any more; nothing that they point to changes.
func (t *Table) State() []Change {
	changes := make([]Change, 0, t.stateSize())
	for _, x := range t.dues {
		if g, ok := x.(*grant); ok {
			changes = append(changes, Change{g.number, Effect{Kind: Grant, Names: g.names, TTL: g.ttl, ID: g.id()}})
			changes = g.answer.appendOwner(changes, g.number)
		}
	}
	for _, b := range t.boxes.all {
		for _, m := range b.messages.all {
			changes = append(changes, Change{m.number, Effect{Kind: Sent, Names: m.box[:], Body: m.body}})
			changes = m.appendExpiries(changes)
			if m.token != 0 {
				changes = append(changes, Change{m.token, Effect{Kind: Taken, Names: m.box[:], Number: m.number, TTL: m.lease}})
			}
		}
	}
	for a := t.answers.oldest; a != nil; a = a.newer {
		changes = append(changes, Change{a.position, Effect{Kind: Answered, ID: a.key, Number: a.number}})
		changes = a.appendOwner(changes, a.position)
	}
	return changes
}

// appendExpiries appends the expired leases that determine the place of m. Only the
// position of a requeueing matters; the others get the earliest possible ones.
func (m *message) appendExpiries(changes []Change) []Change {
	for n := uint64(1); n <= min(m.expiries, requeueAfter); n++ {
		position := m.number + 2*n
		if n == requeueAfter {
			position = m.expiries
		}
		changes = append(changes,
			Change{position - 1, Effect{Kind: Taken, Names: m.box[:], Number: m.number, TTL: 1}},
			Change{position, Effect{Kind: Returned, Names: m.box[:], Number: m.number}})
	}
	return changes
}

// stateSize is at least the number of changes in State, not counting expired leases and owners.
func (t *Table) stateSize() int {
	n := len(t.dues) + t.answers.aging
	for _, b := range t.boxes.all {
		n += len(b.messages.all)
	}
	return n
}

// Compare orders changes as they happened.
func (c Change) Compare(other Change) int {
	return cmp.Or(cmp.Compare(c.Position, other.Position), cmp.Compare(c.Effect.Kind, other.Effect.Kind),
		cmp.Compare(c.Effect.Number, other.Effect.Number))
}

// Held describes a lock that somebody holds.
type Held struct {
	Name    string
	Fence   uint64
	Left    int64 // ms of the lease
	Waiting int   // how many wait for it
}

// Held returns the held locks whose names begin with prefix, sorted by name.
func (t *Table) Held(prefix string, now int64) []Held { return t.HeldIn(Range{Prefix: prefix}, now) }

// HeldIn returns the held locks in r. It takes time in proportion to its result.
func (t *Table) HeldIn(r Range, now int64) (found []Held) {
	for name := range t.heldNames.within(r) {
		l := t.locks.all[name]
		found = append(found, Held{name, l.grant.number, l.grant.left(now), l.waiters()})
	}
	return found
}

// Compare orders locks by their names.
func (h Held) Compare(other Held) int { return strings.Compare(h.Name, other.Name) }

// Mailbox describes a mailbox that has a message or a waiter.
type Mailbox struct {
	Name     string
	Messages int // including the leased ones
	Leased   int
	Bytes    int64
	Waiting  int
}

// Mailboxes returns the mailboxes whose names begin with prefix, sorted by name.
func (t *Table) Mailboxes(prefix string) []Mailbox { return t.MailboxesIn(Range{Prefix: prefix}) }

// MailboxesIn returns the mailboxes in r. It takes time in proportion to its result.
func (t *Table) MailboxesIn(r Range) (found []Mailbox) {
	for name := range t.boxNames.within(r) {
		b := t.boxes.all[name]
		found = append(found, Mailbox{name, len(b.messages.all), len(b.messages.all) - len(b.ready), b.bytes, b.waiters()})
	}
	return found
}
