package gateway

import "weensydb/internal/backend"

// Query implements backend.Backend.
func (r *Router) Query(q *backend.Query, t *backend.Ticket) bool { return r.own.Query(q, t) }
