package lock

import "strings"

// Mailbox describes a mailbox that has a message or a waiter.
type Mailbox struct {
	Name     string
	Messages int // including the leased ones
	Leased   int
	Bytes    int64
	Waiting  int
}

// Mailboxes returns the mailboxes whose names begin with prefix, in no order.
func (t *Table) Mailboxes(prefix string) []Mailbox {
	var found []Mailbox
	for name, b := range t.boxes {
		if strings.HasPrefix(name, prefix) {
			found = append(found, Mailbox{name, len(b.messages), len(b.messages) - len(b.ready), b.bytes, b.waiting.Len()})
		}
	}
	return found
}
