// Package proxy relays the requests of memcached clients to a server or a cluster, and hides restarts and failovers
// from them. It has no data and no cluster key.
//
// A session reads complete requests from its client (input.go), borrows a logged-in connection for one batch of them
// (pool.go, exchange.go), and returns it when all are answered. A tracker chooses the node (target.go).
//
// # Rules
//
//  1. Only requests that leave no state on a connection use the pool; see request.go. Any other pins the client to a
//     connection of its own, which has no failover.
//  2. A quiet request is sent in the form that always has a reply, and the proxy hides that reply. It therefore knows
//     how far a batch has got, and a connection returns to the pool with nothing outstanding.
//  3. A client gets only complete replies, unless one exceeds its buffer.
//  4. A request is sent again only if package repeat classes it as a read, if it has a stamp (stamps.go), or if the node
//     has declared it unexecuted. Otherwise the client is closed without an error line, which libraries would take for
//     a miss. Even a repeated set could revive a deleted session.
//  5. The proxy reports an unknown outcome only after the deadline of the stamp, or else the end of the connection's
//     lease (lease.go). A write may commit later, but is never ordered after a request that began after that report.
//  6. A request waits for the earlier writes to its keys that no client is waiting for, or follows them on
//     their connection; see order.go and convoy.go. It never waits for another client to read; see output.go.
//  7. A request is held for Target.Timeout. If its client gives up while it is held, that client's requests are dropped
//     or cancelled from then on, except for quiet writes.
//  8. A set that may be a login is sent only after the node has declared it data; see login.go.
//  9. A refusal that the client would not notice, or would take for a miss, closes the connection; see refusal.go.
//
// # Layer
//
// The proxy may import backend, clients and the layers below them, but neither server nor engine.
package proxy
