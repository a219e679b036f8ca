package metrics

import (
	"cmp"
	"slices"
	"sync"

	"weensydb/internal/backend/counters"
)

const maxNamedUsers = 256

// namedUsers chooses the users that have metrics. A user keeps its place for as long as the server counts
// it, so that its series have no gaps. Free places go to the busiest of the others.
type namedUsers struct {
	mu    sync.Mutex // guards names
	names map[string]bool
}

// choose returns the named users, and the number of users that have no place.
func (n *namedUsers) choose(users []counters.User) (named []counters.User, omitted int) {
	n.mu.Lock()
	defer n.mu.Unlock()
	var candidates []counters.User
	for _, u := range users {
		if n.names[u.Name] {
			named = append(named, u)
		} else {
			candidates = append(candidates, u)
		}
	}
	slices.SortStableFunc(candidates, func(a, b counters.User) int { return cmp.Compare(b.Requests, a.Requests) })
	added := min(len(candidates), maxNamedUsers-len(named))
	named = append(named, candidates[:added]...)
	n.names = map[string]bool{}
	for _, u := range named {
		n.names[u.Name] = true
	}
	return named, len(candidates) - added
}

func (o output) users(named []counters.User, omitted int) {
	o.gauge("omitted_users",
		"Users that have logged in but have no metrics. A node names at most 256 users, and keeps each until it is "+
			"removed or the node restarts.",
		int64(omitted))
	for _, u := range named {
		user := nameLabel("user", u.Name)
		o.gauge("user_connections", "Open connections of a user.", u.Connections, user...)
		o.counter("user_requests_total", "Requests of a user.", u.Requests, user...)
		o.counter("user_received_bytes_total", "Bytes received from a user.", u.BytesRead, user...)
		o.counter("user_sent_bytes_total", "Bytes sent to a user.", u.BytesWritten, user...)
		o.counter("user_refused_connections_total", "Connections that --max-conns-per-user refused.", u.RefusedConnections, user...)
	}
}
