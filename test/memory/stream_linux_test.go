//go:build integration

package memory

import (
	"context"
	"io"
	"net"
	"net/http"
	"sync"
	"syscall"
)

// A stream is a connection, or one call on an HTTP/2 connection.
type stream interface {
	io.ReadWriteCloser
	endRequest()
	reset()
}

// A dialer opens the streams for one request.
type dialer struct {
	node    *node
	request request
	reads   bool

	shared  *http.ClientConn // of HTTP/2
	streams int
}

const streamsPerConnection = 15

func (d *dialer) dial(ctx context.Context) (stream, error) {
	switch d.request.via {
	case viaHTTP2:
		return d.call(ctx)
	case viaHTTP1:
		return d.connect(d.node.http)
	}
	return d.connect(d.node.memcache)
}

type socket struct{ *net.TCPConn }

func (socket) endRequest() {}

func (s socket) reset() {
	s.SetLinger(0)
	s.Close()
}

// connect gives a client that does not read small socket buffers, so that the kernel takes little of its load.
func (d *dialer) connect(address string) (socket, error) {
	dialer := net.Dialer{KeepAlive: -1}
	if !d.reads {
		dialer.Control = func(_, _ string, raw syscall.RawConn) error {
			return raw.Control(func(fd uintptr) {
				syscall.SetsockoptInt(int(fd), syscall.SOL_SOCKET, syscall.SO_RCVBUF, slowPiece/2)
				syscall.SetsockoptInt(int(fd), syscall.SOL_SOCKET, syscall.SO_SNDBUF, slowPiece)
			})
		}
	}
	conn, err := dialer.Dial("tcp", address)
	tcp, _ := conn.(*net.TCPConn)
	return socket{tcp}, err
}

// A call is a stream of HTTP/2.
type call struct {
	*io.PipeWriter
	cancel   context.CancelFunc
	response func() (*http.Response, error)
}

func (d *dialer) call(ctx context.Context) (stream, error) {
	if d.streams%streamsPerConnection == 0 {
		transport := &http.Transport{Protocols: new(http.Protocols), HTTP2: &http.HTTP2Config{MaxReceiveBufferPerStream: 2 * slowPiece}}
		transport.Protocols.SetUnencryptedHTTP2(true)
		conn, err := transport.NewClientConn(ctx, "http", d.node.http)
		if err != nil {
			return nil, err
		}
		context.AfterFunc(ctx, func() { conn.Close() })
		d.shared = conn
	}
	d.streams++
	ctx, cancel := context.WithCancel(ctx)
	body, writer := io.Pipe()
	request, err := http.NewRequestWithContext(ctx, http.MethodPost, "http://"+d.node.http+d.request.path, body)
	if err != nil {
		cancel()
		return nil, err
	}
	request.Header.Set("Content-Type", d.request.contentType)
	conn := d.shared
	response := sync.OnceValues(func() (*http.Response, error) { return conn.RoundTrip(request) })
	go response()
	return &call{writer, cancel, response}, nil
}

func (c *call) Read(p []byte) (int, error) {
	response, err := c.response()
	if err != nil {
		return 0, err
	}
	return response.Body.Read(p)
}

func (c *call) endRequest() { c.PipeWriter.Close() }

func (c *call) reset() {
	c.cancel()
	c.CloseWithError(context.Canceled)
}

func (c *call) Close() error {
	c.reset()
	return nil
}
