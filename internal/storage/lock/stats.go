package lock

// Stats counts what a Table holds.
type Stats struct {
	Grants        int // a grant of several names counts once
	Waiters       int // for locks and for messages
	Mailboxes     int // with a message or a waiter
	Messages      int // including leased and delayed ones
	Delayed       int
	MessageBytes  int64 // of the bodies
	MessageMemory int64 // of the messages and their mailboxes
	ResultBytes   int64 // memory of the stored results of requests with an ID, except those of held locks
}

// Stats returns the current counts, in constant time.
func (t *Table) Stats() Stats {
	return Stats{
		Grants: t.grants, Waiters: len(t.patience), Mailboxes: len(t.boxes.all),
		Messages: t.messages, Delayed: len(t.delays), MessageBytes: t.messageBytes, MessageMemory: t.messageMemory,
		ResultBytes: t.answers.agingBytes,
	}
}
