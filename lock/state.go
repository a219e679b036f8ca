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
	changes := make([]Change, 0, len(t.dues)+t.messages+t.answers.aging)
	for _, x := range t.dues {
		if g, ok := x.(*grant); ok {
			changes = g.appendState(changes)
		}
	}
	for name := range t.boxNames.from("") {
		for _, m := range t.boxes.all[name].messages.from(0) {
			changes = m.appendState(changes)
		}
	}
	for a := t.answers.oldest; a != nil; a = a.newer {
		changes = a.appendState(changes)
	}
	return changes
}

func (g *grant) appendState(changes []Change) []Change {
	changes = append(changes, Change{g.number, Effect{Kind: Grant, Names: g.names, TTL: g.lease.ttl(), ID: g.id()}})
	return g.answer.appendOwner(changes, g.number)
}

// appendState is for an answer that is over.
func (a *answer) appendState(changes []Change) []Change {
	changes = append(changes, Change{a.position, Effect{Kind: Answered, ID: a.key, Number: a.number}})
	return a.appendOwner(changes, a.position)
}

func (m *message) appendState(changes []Change) []Change {
	changes = append(changes, Change{m.number, Effect{Kind: Sent, Names: m.box[:], Body: m.body}})
	changes = m.appendExpiries(changes)
	if m.token == 0 {
		return changes
	}
	return append(changes, Change{m.token, Effect{Kind: Taken, Names: m.box[:], Number: m.number, TTL: m.lease.ttl()}})
}

// appendExpiries appends the expired leases that determine the place of m.
func (m *message) appendExpiries(changes []Change) []Change {
	for n := uint64(1); n <= min(m.expiries, requeueAfter); n++ {
		position := m.expiryPosition(n)
		changes = append(changes,
			Change{position - 1, Effect{Kind: Taken, Names: m.box[:], Number: m.number, TTL: 1}},
			Change{position, Effect{Kind: Returned, Names: m.box[:], Number: m.number}})
	}
	return changes
}

// expiryPosition returns the position that State gives to the nth expired lease of m. Only that of a
// requeueing matters; the others get the earliest possible ones.
func (m *message) expiryPosition(n uint64) uint64 {
	if n >= requeueAfter {
		return m.expiries
	}
	return m.number + 2*n
}

// expiriesAt is the inverse of expiryPosition: it returns m.expiries after the expiry at position.
func (m *message) expiriesAt(position uint64) uint64 {
	if n := (position - m.number) / 2; n < requeueAfter {
		return n
	}
	return position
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
		found = append(found, Mailbox{name, b.messages.count, b.messages.count - len(b.ready), b.bytes, b.waiters()})
	}
	return found
}
