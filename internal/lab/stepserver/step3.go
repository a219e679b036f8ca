package stepserver

import "weensydb/internal/wire"

// Step 3 holds one lock during each request.
//
// Fixed: the data race.
//
// Bug: no two requests run in parallel, so one slow request delays those for all
// other keys (client: half-set-other).

// handleWithTableLock holds one lock throughout.
func handleWithTableLock(t *table, c *conn, r *wire.Request) error {
	c.lock(&t.mutex)
	defer c.unlock(&t.mutex)               // on return
	if err := c.readValue(r); err != nil { // waits for the client
		return err
	}
	reply := t.execute(r)
	return c.write(reply)
}
