package engine

import "weensydb/lock"

// LocksIn lists the held locks in a range of names.
func (e *Engine) LocksIn(r lock.Range) (held []lock.Held, position uint64) {
	held, position = e.table.LocksIn(r, e.elapsed())
	return held, e.log.Barrier(position)
}

// MailboxesIn lists the mailboxes in a range of names.
func (e *Engine) MailboxesIn(r lock.Range) (found []lock.Mailbox, position uint64) {
	found, position = e.table.MailboxesIn(r)
	return found, e.log.Barrier(position)
}

// Order identifies the order in which Next sees the items.
func (e *Engine) Order() uint64 { return e.table.Order() }

// LockQueue returns the first n waiters of a lock. They are not logged, so there is no barrier.
func (e *Engine) LockQueue(name string, n int) []lock.Queued {
	return e.table.LockQueue(name, n, e.elapsed())
}
