package misbehave

import (
	"errors"
	"fmt"
	"io"
	"net"
	"net/netip"
	"os"
	"time"

	"weensydb/internal/base/textio"
	"weensydb/internal/wire"
)

const (
	poll         = 10 * time.Millisecond // between checks of a read or write that makes no progress
	socketBuffer = 64 << 10              // bytes in each direction; see largeValue
	maxReply     = 4 << 10               // bytes; the large value is never parsed
)

var (
	errNoExch  = errors.New("the server has no exch command")
	errRefused = errors.New("the server has too many connections")
)

// A stuckError says why a request is considered blocked.
type stuckError string

func (e stuckError) Error() string { return string(e) }

func isStuck(err error) bool {
	_, ok := errors.AsType[stuckError](err)
	return ok
}

// A conn is a connection whose reads and writes give up when the server is blocked.
type conn struct {
	socket *net.TCPConn
	run    *run
	in     []byte // received and not yet parsed

	// besideStalled means that the bad client has stopped for good. Only then is a wait
	// for another client permanent.
	besideStalled bool
}

func (r *run) dial() (*conn, error) {
	dialer := net.Dialer{Timeout: MaxTimeout}
	socket, err := dialer.DialTCP(r.ctx, "tcp", netip.AddrPort{}, r.addr)
	if err != nil {
		return nil, err
	}
	socket.SetReadBuffer(socketBuffer)
	socket.SetWriteBuffer(socketBuffer)
	return &conn{socket: socket, run: r}, nil
}

// Close closes the connection.
func (c *conn) Close() { c.socket.Close() }

// transfer calls the socket's Read or Write until it makes progress. The timeout is counted
// in attempts, so time during which this process does not run is not held against the server.
func (c *conn) transfer(call func([]byte) (int, error), p []byte) (int, error) {
	r := c.run
	for waited := time.Duration(0); waited < r.Timeout; waited += poll {
		if err := r.ctx.Err(); err != nil {
			return 0, err
		}
		c.socket.SetDeadline(time.Now().Add(poll))
		n, err := call(p)
		if n > 0 {
			return n, nil
		}
		if !errors.Is(err, os.ErrDeadlineExceeded) {
			return 0, err
		}
		if r.WaitOf != nil {
			if w, ok := r.WaitOf(c.socket.LocalAddr().String()); ok && (w.Deadlock || c.besideStalled) {
				return 0, stuckError(w.Chain)
			}
		}
	}
	if r.WaitOf != nil {
		return 0, fmt.Errorf("no reply within %v from a server that is not blocked", r.Timeout)
	}
	return 0, stuckError(fmt.Sprintf("no reply within %v", r.Timeout))
}

// Read implements io.Reader.
func (c *conn) Read(p []byte) (int, error) { return c.transfer(c.socket.Read, p) }

// send writes in small pieces, because Windows buffers one write of any size.
func (c *conn) send(p []byte) error {
	for len(p) > 0 {
		n, err := c.transfer(c.socket.Write, p[:min(len(p), socketBuffer/2)])
		if err != nil {
			return err
		}
		p = p[n:]
	}
	return nil
}

func (c *conn) receive() (wire.Reply, error) {
	var reply wire.Reply
	for {
		n, err := wire.ParseReply(wire.Weensy, c.in, maxReply, &reply)
		switch {
		case err != nil || n == 0 && len(c.in) > 2*maxReply:
			return reply, fmt.Errorf("not a reply of the dialect: %s", textio.Excerpt(string(c.in), 80))
		case n > 0:
			c.in = c.in[n:]
			return reply, nil
		}
		var buffer [512]byte
		if n, err = c.Read(buffer[:]); err != nil {
			return reply, err
		}
		c.in = append(c.in, buffer[:n]...)
	}
}

// ask sends a request, which may be empty, and returns the next reply.
func (c *conn) ask(request []byte) (wire.Reply, error) {
	if err := c.send(request); err != nil {
		return wire.Reply{}, err
	}
	return c.receive()
}

// expect is ask for a reply that must be of one kind.
func (c *conn) expect(request []byte, kind wire.ReplyKind) error {
	reply, err := c.ask(request)
	if err == nil && reply.Kind != kind {
		return unexpected(reply)
	}
	return err
}

func unexpected(reply wire.Reply) error {
	return fmt.Errorf("unexpected reply: %s", textio.Excerpt(string(reply.Line), 80))
}

// greet waits until the server serves the connection. It sends a command that the dialect
// does not have, which takes no lock.
func (c *conn) greet() error {
	reply, err := c.ask(wire.Memcache.AppendVersion(nil))
	switch {
	case err != nil || string(reply.Line) == wire.ErrUnknown:
		return err
	case string(reply.Line) == wire.ErrManyConns:
		return errRefused
	case reply.Kind == wire.ReplyVersion:
		return errors.New("this is a memcache listener: use the address of a dialect listener")
	}
	return unexpected(reply)
}

// set stores a key with itself as the value.
func (c *conn) set(key string) error { return c.expect(appendSet(nil, key), wire.ReplyStored) }

func appendSet(dst []byte, key string) []byte { return wire.Weensy.AppendSet(dst, key, []byte(key)) }

// has reports whether a key that set has stored is present and intact.
func (c *conn) has(key string) (bool, error) {
	reply, err := c.ask(wire.Weensy.AppendGet(nil, key))
	switch {
	case err != nil || reply.Kind == wire.ReplyEnd:
		return false, err
	case reply.Kind != wire.ReplyValue:
		return false, unexpected(reply)
	}
	return string(reply.Data) == key, c.expect(nil, wire.ReplyEnd)
}

// quit sends the last requests and discards replies until the server closes the connection.
func (c *conn) quit(requests []byte) error {
	if err := c.send(append(requests, "quit\r\n"...)); err != nil {
		return err
	}
	_, err := io.Copy(io.Discard, c)
	return err
}
