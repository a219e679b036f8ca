package stepserver

import "weensydb/internal/wire"

// Step 7 locks a bucket only once if it has both keys of an exch.
//
// Fixed: exch no longer deadlocks with itself.
//
// Bug: "exch a b" and "exch b a" can each take their first lock and wait forever for
// the other's (client: exch-cross).

// exchangeLockingOnce locks no bucket twice.
func exchangeLockingOnce(t *table, c *conn, r *wire.Request) []byte {
	first, second := t.bucket(r.Key), t.bucket(r.Key2)
	c.lock(&first.mutex)
	defer c.unlock(&first.mutex)
	if second != first {
		preempt() // other threads may run here
		c.lock(&second.mutex)
		defer c.unlock(&second.mutex)
	}
	return t.exchange(r)
}
