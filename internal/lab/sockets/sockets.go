// Package sockets makes the system calls of the socket interface on loopback, one at a time, and
// shows what each returns, what it changes and whether it blocks.
package sockets

// A Lesson is a short sequence of calls.
type Lesson struct{ Name, Summary string }

// Lessons lists what Run can show.
var Lessons = []Lesson{
	{"connection", "a TCP connection, from socket to close"},
	{"refused", "a connect before listen"},
	{"port-in-use", "two sockets bind to one port"},
	{"boundaries", "a stream loses message boundaries, and datagrams keep them"},
	{"addresses", "Unix and Internet addresses"},
	{"select", "one thread waits for two clients"},
	{"full-buffer", "a write blocks when the peer does not read"},
}
