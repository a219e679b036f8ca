// Package textconn is a client's connection to a WeensyDB or memcached server, in either text protocol. The Go client
// and the commands share it.
//
// A Dialer connects to the node that a handshake.Tracker has chosen, logs in, and asks for the version (dial.go).
// Conn.Configure then agrees on everything else that holds for the whole connection (greeting.go). Conn.Next reads
// the replies, and notices a change of leader. Package repeat says which requests may then be sent again, and a
// Batch makes that safe for writes (stamps.go).
package textconn

import (
	"errors"
	"net"
	"os"
	"slices"
	"time"

	"weensydb/internal/base/sys/netconn"
	"weensydb/internal/clients/handshake"
	"weensydb/internal/wire"
)

// ErrSilent means that a reply has not arrived in time.
var ErrSilent = errors.New("the server is not responding")

// A Conn is a connection. One goroutine may write to it while another reads its replies.
type Conn struct {
	net.Conn // above TLS
	Server
	Link    handshake.Link // zero until the greeting has succeeded
	Dialect wire.Dialect   // of the next reply
	Timeout time.Duration  // of each wait for input
	Offer   Offer

	// Identity, if Dialer.SetUp sets it, keeps the connections of a Tracker on one database.
	Identity *handshake.Identity

	// Receive, if set, waits for input in place of a read within Timeout.
	Receive func(to []byte) (int, error)

	MaxValue int // limit of a value in a reply, in bytes; 0 where none is expected
	Room     int // bytes that are read at once; a larger reply is read into memory of its own

	in    []byte // [begin:] is input that is not consumed
	begin int
	usual []byte // the buffer of Room bytes, while in is that of a large reply
}

// maxAhead is how much is allocated for a reply that has only been announced, in bytes. Beyond that, its buffer
// doubles as it fills.
const maxAhead = 2 << 20

// Ask sends a request and reads its first reply.
func (c *Conn) Ask(request []byte, r *wire.Reply) error {
	c.Write(request) // a failure shows in the reply, and a server that has already closed may have said why
	return c.Next(r)
}

// Next waits for a reply, which is valid until the next call unless it is Owned. It returns handshake.ErrNoLeader or
// handshake.ErrDeposed if that reply stands for all remaining ones.
func (c *Conn) Next(r *wire.Reply) error {
	for {
		size, err := wire.ParseReply(c.Dialect, c.Unread(), c.MaxValue, r)
		c.begin += size
		if size > 0 && size == cap(c.in) {
			r.Owned = true
			c.in, c.begin, c.usual = c.usual[:0], 0, nil
		}
		if size > 0 && r.Kind == wire.ReplyServerError {
			return c.Link.LastWord(r.Line)
		}
		if err != nil || size > 0 {
			return err
		}
		c.fitReply()
		if err := c.Fill(); err != nil {
			return err
		}
	}
}

// fitReply moves an incomplete reply that exceeds the buffer to one of exactly its size, which Next then gives away.
func (c *Conn) fitReply() {
	unread := c.Unread()
	if c.usual != nil && len(unread) < cap(c.in) {
		return
	}
	size := wire.ReplySize(c.Dialect, unread, c.MaxValue)
	if size <= cap(c.in) {
		return
	}
	if c.usual == nil {
		c.usual = c.in
	}
	large := make([]byte, min(size, max(maxAhead, 2*len(unread))))
	copy(large, unread)
	c.in, c.begin = large[:len(unread)], 0
}

// Unread returns the input that has arrived and is not consumed.
func (c *Conn) Unread() []byte { return c.in[c.begin:] }

// Consume discards n bytes of Unread.
func (c *Conn) Consume(n int) { c.begin += n }

// Fill waits for more input.
func (c *Conn) Fill() error {
	if c.begin > 0 {
		c.in = c.in[:copy(c.in, c.Unread())]
		c.begin = 0
	}
	if len(c.in) == cap(c.in) {
		c.in = slices.Grow(c.in, max(c.Room, len(c.in)))
	}
	size, err := c.receive(c.in[len(c.in):cap(c.in)])
	c.in = c.in[:len(c.in)+size]
	switch {
	case size > 0:
		return nil
	case errors.Is(err, os.ErrDeadlineExceeded):
		return ErrSilent
	}
	return err
}

func (c *Conn) receive(to []byte) (int, error) {
	if c.Receive != nil {
		return c.Receive(to)
	}
	c.SetReadDeadline(time.Now().Add(c.Timeout))
	return c.Read(to)
}

// EndRequests closes the sending side, so that the server answers what it has received and then closes the other.
// It reports false if that is impossible.
func (c *Conn) EndRequests() bool { return netconn.CloseWrite(c.Conn) }

// Close closes the connection.
func (c *Conn) Close() error {
	if c.Link.Release != nil {
		c.Link.Release()
	}
	return c.Conn.Close()
}
