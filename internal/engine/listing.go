package engine

import "weensydb/lock"

// Mailboxes lists the mailboxes whose names begin with prefix, in no order.
func (e *Engine) Mailboxes(prefix string) (found []lock.Mailbox, position uint64) {
	found, position = e.table.Mailboxes(prefix)
	return found, e.log.Barrier(position)
}

// Order identifies the order in which Next sees the items.
func (e *Engine) Order() uint64 { return e.table.Order() }

// LockQueue returns the first n waiters of a lock. They are not logged, so there is no barrier.
func (e *Engine) LockQueue(name string, n int) []lock.Queued {
	return e.table.LockQueue(name, n, e.elapsed())
}
