//go:build unix

package sockets

import (
	"runtime"

	"golang.org/x/sys/unix"
)

// A note explains a call of a lesson.
type note struct {
	after string // how the line of the call begins
	fails error  // what the call must return
	text  string
}

// script returns the calls of a lesson, and its notes in their order.
func script(name string) (calls func(server, client process), notes []note) {
	switch name {
	case "connection":
		return connection, []note{
			{after: `bind(`, text: "Port 0 asks the kernel for a free port. A real server binds to one that its clients know."},
			{after: `accept(`, text: "No client has connected, so the server's thread sleeps in the kernel."},
			{after: `resumes: accept(`, text: "accept returns a new socket. Two addresses, two ports and the protocol identify the connection."},
			{after: `resumes: read(`, text: "read waits for the first byte, not for all 100."},
			{after: `write(conn`, text: "write returns once the kernel has the bytes. The client has not read them."},
			{after: `read(conn`, text: "A read of 0 bytes is the end of the stream."},
			{after: `close(listener`, text: "Each socket is closed separately."},
		}
	case "refused":
		queued := note{after: `connect(late`, text: "connect needs listen, but not accept: the kernel completes the handshake and queues the connection."}
		if runtime.GOOS == "darwin" {
			return ignored, []note{
				{after: `connect(early`, text: "Nothing listens on the port. Linux refuses the connection; macOS ignores it, and TCP retries."},
				queued,
			}
		}
		return refused, []note{
			{after: `connect(early`, fails: unix.ECONNREFUSED, text: "The port is bound, but nothing listens on it, so the kernel refuses the connection."},
			queued,
		}
	case "port-in-use":
		return portInUse, []note{
			{after: `bind(second`, fails: unix.EADDRINUSE, text: "The port tells the kernel which socket gets a new connection, so a second server cannot take it."},
		}
	case "boundaries":
		return boundaries, []note{
			{after: `read(conn, 100`, text: "A stream is only bytes: reads need not match writes. A protocol adds lengths or delimiters."},
			{after: `connect(sender`, text: "UDP has no listen, accept or handshake. connect only sets the destination."},
			{after: `read(receiver, 2`, text: "A read gets one datagram. What does not fit in the buffer is discarded."},
		}
	case "addresses":
		return addresses, []note{
			{after: `close(listener`, text: "An Internet address is an IP address and a port. connect gave the client a port too."},
			{after: `accept(`, text: "A Unix address is a file name, valid on this machine only. The calls are the same."},
			{after: `bind(again`, fails: unix.EADDRINUSE, text: "The file outlives its socket. A server must remove it before it can bind again."},
		}
	case "select":
		return selectTwo, []note{
			{after: `select(`, text: "A read of conn1 would block for as long as client1 is silent. select waits for either client."},
			{after: `read(conn2`, text: "The server reads only sockets that are ready, so one thread can serve many clients."},
		}
	case "full-buffer":
		return fullBuffer, []note{
			{after: `write(`, text: "The buffers at both ends are full. A server that holds a lock here stalls its other clients."},
			{after: `resumes: write(`, text: "This is flow control: the reader sets the writer's pace."},
		}
	}
	panic("unknown lesson " + name)
}
