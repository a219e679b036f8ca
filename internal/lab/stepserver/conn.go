package stepserver

import (
	"bufio"
	"bytes"
	"errors"
	"io"
	"net"

	"weensydb/internal/wire"
)

// socketBuffer is the size of the kernel's buffers for each direction, in bytes. It is fixed, so
// that a large value does not fit in them on any machine.
const socketBuffer = 64 << 10

// A conn is one client's connection.
type conn struct {
	socket *net.TCPConn
	name   string // the client's address
	graph  *waitGraph

	in      *bufio.Reader
	parser  wire.Parser
	pending []byte // the line of a request whose value has not been read

	// What the connection is waiting for, guarded by graph.mu.
	wantsLock   *mutex
	wantsClient string // what the client must do, or ""
}

func newConn(socket *net.TCPConn, graph *waitGraph) *conn {
	socket.SetReadBuffer(socketBuffer)
	socket.SetWriteBuffer(socketBuffer)
	return &conn{
		socket: socket, name: socket.RemoteAddr().String(), graph: graph,
		in:     bufio.NewReaderSize(socket, wire.MaxLine+1),
		parser: wire.Parser{Dialect: wire.Weensy, MaxItemSize: maxItemSize},
	}
}

// readLine reads the next request into r, except for its value.
func (c *conn) readLine(r *wire.Request) error {
	defer c.waitForClient("send a request")()
	for c.parser.Swallowing() { // the value of a rejected request
		if _, err := c.in.Peek(1); err != nil {
			return err
		}
		buffered, _ := c.in.Peek(c.in.Buffered())
		n, _ := c.parser.Next(buffered, r)
		c.in.Discard(n)
	}
	text, err := c.in.ReadSlice('\n')
	if errors.Is(err, bufio.ErrBufferFull) {
		c.socket.Write(line(wire.ErrUnknown))
	}
	if err != nil {
		return err
	}
	text = bytes.Clone(text) // r points into it
	if _, complete := c.parser.Next(text, r); !complete {
		c.pending = text
	}
	return nil
}

// readValue reads the value of r, if it has one. It blocks until the client has sent all of it.
func (c *conn) readValue(r *wire.Request) error {
	if c.pending == nil {
		return nil
	}
	defer c.waitForClient("send a value")()
	request := make([]byte, c.parser.Need()) // the parser has checked the size
	n := copy(request, c.pending)
	c.pending = nil
	if _, err := io.ReadFull(c.in, request[n:]); err != nil {
		return err
	}
	c.parser.Next(request, r)
	return nil
}

// write sends a reply. It blocks while the socket buffers are full.
func (c *conn) write(reply []byte) error {
	defer c.waitForClient("read a reply")()
	_, err := c.socket.Write(reply)
	return err
}
