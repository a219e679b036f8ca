package stepserver

// Step 2 serves each connection in its own goroutine.
//
// Fixed: an idle client no longer blocks the others.
//
// Bug: the goroutines share the table without a lock. This data race loses
// acknowledged writes (client: racing-sets).

// acceptConcurrently starts a thread for each connection.
func acceptConcurrently(s *Server) {
	for {
		c, err := s.accept() // waits for a client
		if err != nil {
			return
		}
		go s.serve(c) // returns at once
	}
}
