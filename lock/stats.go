package lock

// Stats counts what a Table holds.
type Stats struct {
	Grants       int // a grant of several names counts once
	Waiters      int // for locks and for messages
	Mailboxes    int // with a message or a waiter
	Messages     int // including leased ones
	MessageBytes int64
	ResultBytes  int64 // memory of the stored results of requests with an ID, except those of held locks
}

// Stats returns the current counts, in constant time.
func (t *Table) Stats() Stats {
	return Stats{
		Grants: t.grants, Waiters: len(t.patience), Mailboxes: len(t.boxes.all),
		Messages: t.messages, MessageBytes: t.messageBytes, ResultBytes: t.answers.agingBytes,
	}
}
