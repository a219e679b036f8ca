package stepserver

import "weensydb/internal/wire"

// Step 4 locks only the bucket of the key.
//
// Fixed: requests for different buckets run in parallel.
//
// Bug: the lock is held while the value is read, so a client that stops sending
// blocks its bucket (client: half-set).

// handleWithBucketLock locks, and then reads the value.
func handleWithBucketLock(t *table, c *conn, r *wire.Request) error {
	bucket := t.bucket(r.Key)
	c.lock(&bucket.mutex)
	defer c.unlock(&bucket.mutex)          // on return
	if err := c.readValue(r); err != nil { // waits for the client
		return err
	}
	reply := t.execute(r)
	return c.write(reply)
}
