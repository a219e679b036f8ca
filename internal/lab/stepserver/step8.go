package stepserver

import "weensydb/internal/wire"

// MaxConns is the connection limit of step 8.
const MaxConns = 64

// Step 8 locks buckets in ascending order, and limits the number of connections.
//
// Fixed: with a lock order, waits cannot form a cycle. With a limit, clients cannot
// exhaust the server's memory and file descriptors (client: flood).

// exchangeInOrder locks the lower bucket first.
func exchangeInOrder(t *table, c *conn, r *wire.Request) []byte {
	lower, higher := t.bucket(r.Key), t.bucket(r.Key2)
	if lower.index > higher.index {
		lower, higher = higher, lower
	}
	c.lock(&lower.mutex)
	defer c.unlock(&lower.mutex)
	if higher != lower {
		preempt() // other threads may run here
		c.lock(&higher.mutex)
		defer c.unlock(&higher.mutex)
	}
	return t.exchange(r)
}

// acceptUpToLimit refuses connections beyond MaxConns.
func acceptUpToLimit(s *Server) {
	for {
		c, err := s.accept() // waits for a client
		if err != nil {
			return
		}
		if s.openConns() > MaxConns {
			s.refuse(c)
		} else {
			go s.serve(c)
		}
	}
}
