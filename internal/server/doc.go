// Package server serves a database over the network. It manages listeners and connections, and
// enforces the limits that isolate clients from each other.
//
// # The life of a request
//
//	driver             reads bytes into the session's buffer
//	Session.Step       parses a request (package wire)
//	Session.authorize  checks the user's rights
//	Session.plan       translates it into a store.Request
//	Session.submit     passes it to the backend, which answers now or completes a ticket later
//	Session.encode     appends the reply to the session's output
//	Session.mark       records the barrier that must be stable before the reply is sent
//	Session.settle     releases the reply once it is
//	driver             writes it
//
// The backend is an implementation of the contract in internal/backend.
//
// A [Session] is a state machine with no goroutine or socket. It has at most one reason for
// being blocked (blocked.go), and at most one request that takes several steps (activity.go).
//
// It is independent of its driver. There are two drivers. On Linux, event loops own all sockets (loop_linux.go,
// round_linux.go, turn_linux.go and sock_linux.go), and the connections of a loop share a session
// and buffers (sessionpool.go). The portable driver has a goroutine per connection (conn.go). The [Server]
// tracks both kinds of connection through one interface (roster.go).
//
// # Limits
//
// Each connection is limited in the length of a request line (wire.MaxLine), the size of a value
// (MaxItemSize), its unsent replies (highWater plus one value) and its requests per turn. It has
// request, write and idle timeouts. All connections together are limited in number, and in buffer
// memory beyond a few KiB each (Config.Buffers). Each session has an account of its share (account.go).
//
// # Locks
//
// Server.mu guards the listeners and the connections, and loop.mu a loop's list of woken
// connections. They are held only briefly, and never across a system call.
//
// # Layer
//
// Package host adds the listeners and the health monitor of a node, and endpoint the options of a listener.
// The group may import backend and the layers below it. It reaches the data only through a backend.Backend, and
// so imports neither engine nor cluster.
package server
