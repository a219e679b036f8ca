package lock

// Stats counts what a Table holds.
type Stats struct {
	Grants       int // a grant of several names counts once
	Waiters      int // for locks and for messages
	Mailboxes    int // with a message or a waiter
	Messages     int // including leased ones
	MessageBytes int64
}

// Stats returns the current counts, in constant time.
func (t *Table) Stats() Stats {
	return Stats{Grants: t.grants, Waiters: len(t.patience), Mailboxes: len(t.boxes), Messages: t.messages, MessageBytes: t.messageBytes}
}
