// Package admission is the admission policy of every client listener: the text listeners
// and HTTP. A node has one Gate, so a limit or a counter means the same
// whichever listener a client uses.
//
//	resource      bounded by                       when it is used up
//	connections   Limits, per node and address     a silent connection is replaced, or the new one refused (gate.go)
//	calls         the same Limits                  a connection is limited to one call (calls.go)
//	both, by user Limits.MaxConnsPerUser           a login or a further call is refused (users.go)
//	buffers       the Budget                       requests wait (queue.go), and stalled clients lose theirs (reclaim.go)
//	CPU time      turns                            new connections (backlog.go) and their handshakes wait (handshakes.go)
//
// A session, which never blocks, uses the Budget through a Claim. A goroutine uses an Account.
package admission
