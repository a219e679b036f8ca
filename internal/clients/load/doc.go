// Package load is a load generator for WeensyDB, memcached and Redis. "weensydb bench" and the
// comparisons under bench/ are thin wrappers around it.
//
//	Start ─> worker (one thread) ─> poller ─> sockets ─> server
//	            │ draws keys, writes requests, checks every reply
//	            └─> tally <── Take: the Result since the last Take
//
// Applications do not need this package. To measure a server, run "weensydb bench".
//
// An operation is a read of one or more keys, a set, a transaction, a lock and its release, or a
// request of an application (Config.Workload).
//
// A connection sends a batch of operations in one write, and waits for all replies before the next
// batch. In a closed loop, it then sends immediately. In an open loop, operations are scheduled at
// a fixed rate and their latency counts from the scheduled time, so a stall shows in every
// operation that it delays. Counting from the actual send would hide that (coordinated omission).
//
// On a shared machine the generator competes with the server for CPU time. It therefore uses one
// thread for many connections, instead of a goroutine for each, and allocates nothing per
// operation.
//
// It does not use package wire, because a generator that shared the server's parser would share its
// bugs. protocol.go and binary.go implement the protocols. Only the TLS handshake and the login are
// shared with the other clients.
package load
