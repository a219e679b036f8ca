package stepserver

import "weensydb/internal/wire"

// Step 5 reads the value before it takes the lock.
//
// Fixed: a client that stops sending holds no lock.
//
// Bug: the lock is held while the reply is written. A write blocks when the socket
// buffers are full, so a client that stops reading blocks its bucket (client: never-reads).

// handleReadingFirst reads the value, and then locks.
func handleReadingFirst(t *table, c *conn, r *wire.Request) error {
	if err := c.readValue(r); err != nil { // waits for the client
		return err
	}
	bucket := t.bucket(r.Key)
	c.lock(&bucket.mutex)
	defer c.unlock(&bucket.mutex) // on return
	reply := t.execute(r)
	return c.write(reply) // waits while the buffers are full
}
