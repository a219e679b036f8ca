package stepserver

import "weensydb/internal/wire"

// Step 6 writes the reply after it releases the lock, and adds exch, which locks two buckets.
//
// Fixed: no lock is held during network I/O.
//
// Bug: if both keys are in one bucket, exch waits for a lock that it already holds
// (client: exch-same).

// handleWritingLast holds no lock while it reads or writes.
func handleWritingLast(t *table, c *conn, r *wire.Request) error {
	if err := c.readValue(r); err != nil { // waits for the client
		return err
	}
	bucket := t.bucket(r.Key)
	c.lock(&bucket.mutex)
	reply := t.execute(r)
	c.unlock(&bucket.mutex)
	return c.write(reply) // waits while the buffers are full
}

// exchangeLockingBoth locks the bucket of each key.
func exchangeLockingBoth(t *table, c *conn, r *wire.Request) []byte {
	first, second := t.bucket(r.Key), t.bucket(r.Key2)
	c.lock(&first.mutex)
	defer c.unlock(&first.mutex)
	preempt() // other threads may run here
	c.lock(&second.mutex)
	defer c.unlock(&second.mutex)
	return t.exchange(r)
}
