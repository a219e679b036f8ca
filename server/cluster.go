package server

import "context"

// Resign is Shutdown for a leader that hands over. Each session answers the requests that it has
// executed, and then sends "SERVER_ERROR not leader", which tells the client that none of its
// other requests was executed.
func (s *Server) Resign(ctx context.Context) error { return s.Shutdown(ctx) }
