package handshake

import (
	"context"
	"time"
)

// proxyProbeTimeout limits IsClassicProxy, which only explains a failure.
const proxyProbeTimeout = time.Second

// IsClassicProxy reports whether addr answers classic memcached commands, but closes the connection at a
// meta command, as twemproxy does. It also drops the replies that are due, so that to a client
// with a pipeline it looks like a server that requires TLS.
func (o Options) IsClassicProxy(ctx context.Context, addr string) bool {
	ctx, cancel := context.WithTimeout(ctx, proxyProbeTimeout)
	defer cancel()
	socket, err := Dial(ctx, addr)
	if err != nil {
		return false
	}
	defer socket.Close()
	defer context.AfterFunc(ctx, func() { socket.Close() })()
	conn, err := Options{TLS: o.TLS}.Run(socket, addr) // a login would end the connection too
	if err != nil {
		return false
	}
	for range 2 { // a server at its connection limit sends one line, and closes
		if _, err := roundTrip(conn, []byte("get weensydb-proxy-probe\r\n")); err != nil {
			return false
		}
	}
	_, err = roundTrip(conn, []byte("mn\r\n"))
	return Closed(err)
}
