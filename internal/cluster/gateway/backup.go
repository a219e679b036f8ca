package gateway

import "weensydb/internal/backend"

// Snapshot implements backend.Backend.
func (r *Router) Snapshot(t backend.Transfer) { r.own.Snapshot(t) }
