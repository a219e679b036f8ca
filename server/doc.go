// Package server is the database on a network: listeners, connections, and the
// limits that keep one client from hurting another.
//
// # The life of a request
//
//	driver                 reads bytes into the session's buffer
//	Session.Step           parses a request (package wire)
//	Session.authorize      refuses what the user may not do
//	Session.plan           translates it for the database
//	Backend.Execute        runs it atomically, now or after a wait
//	Session.encode         puts the reply into the session's output
//	Session.mark           notes the log position that the reply rests on
//	Session.settle         lets it go once the log is stable up to there
//	driver                 writes it
//
// A Session is a state machine that does not know its driver: no goroutine, no
// socket, no clock. There are two drivers. On Linux event loops have all
// sockets (loop_linux.go: a round; sock_linux.go: a turn of a connection; desk.go:
// what the connections of a loop share). The portable one is a goroutine per
// connection (conn.go). To the Server both kinds of connection are peers
// (roster.go).
//
// # Limits
//
// Of one connection: a request line (wire.MaxLine), a value (MaxItemSize), the
// replies that may wait (highWater and one value), the requests per turn, the
// time for a request, for a reply, and for idling. Of all connections together:
// their number, and the memory of their buffers beyond a few KiB each (Buffers).
//
// # Locks
//
// Server.mu guards the listeners and the connections, and loop.mu who was woken. They are
// held for a few steps in memory, never across a system call.
package server
