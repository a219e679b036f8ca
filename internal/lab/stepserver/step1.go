package stepserver

import "weensydb/internal/wire"

// Step 1 serves one connection at a time.
//
// Bug: while one client is connected, no other is accepted (client: silent).

// acceptOneAtATime is the server's only thread.
func acceptOneAtATime(s *Server) {
	for {
		c, err := s.accept() // waits for a client
		if err != nil {
			return
		}
		s.serve(c) // returns when the client disconnects
	}
}

// serve answers the requests of one connection.
func (s *Server) serve(c *conn) {
	defer s.release(c)
	var r wire.Request
	for c.readLine(&r) == nil { // waits for a request
		if s.dispatch(c, &r) != nil {
			return
		}
	}
}

// handleWithoutLock answers one request.
func handleWithoutLock(t *table, c *conn, r *wire.Request) error {
	if err := c.readValue(r); err != nil {
		return err
	}
	reply := t.execute(r)
	return c.write(reply)
}
