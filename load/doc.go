// Package load puts a load on a server and measures what comes of it: WeensyDB,
// a memcached, or Redis. "weensydb bench" and the comparisons below bench/ are
// thin shells around it.
//
//	Start ─> worker (one thread) ─> poller ─> sockets ─> server
//	            │ draws keys, writes requests, checks every reply
//	            └─> tally <── Take: a Result of what was since the last Take
//
// An operation is a read of one or more keys, a set, a transaction, or a lock and
// its release. A connection sends a batch of operations in one write, and the
// next batch when all replies are there. In a closed loop that is at once. In an
// open loop operations are due at a given rate, whatever the server does, and
// their latency counts from then: a server that stalls delays all that were due
// meanwhile, and each of them says so. (To count from when a request could be
// sent hides that: "coordinated omission".)
//
// What the generator takes of a shared machine is missing to the server. So there
// is a thread for many connections, no goroutine for each, and nothing is
// allocated for an operation.
//
// It does not use package wire: a generator that shared the server's parser would
// share its mistakes. protocol.go and binary.go are all that it knows of the protocols.
// Only the TLS handshake and the login are those of the other clients.
package load
