package admission

import (
	"context"
	"crypto/tls"
	"errors"
	"net"
	"runtime"

	"weensydb/internal/base/sys/netconn"
	"weensydb/internal/base/sys/rawsock"
)

// A Turn is the right of a TLS handshake to compute. It begins when the client's hello has arrived, and ends before
// the server writes its answer, so it never includes a wait for the client. Established connections go first.
type Turn struct {
	gate *Gate
	held bool
}

type turnKey struct{}

// Handshake completes the handshake of c, whose configuration must call AwaitTurn. The connection under c must call
// End before each write.
func (t *Turn) Handshake(g *Gate, c *tls.Conn) error {
	t.gate = g
	defer t.End()
	return c.HandshakeContext(context.WithValue(context.Background(), turnKey{}, t))
}

// AwaitTurn is a tls.Config.GetConfigForClient. It returns net.ErrClosed if the client has given up.
func AwaitTurn(hello *tls.ClientHelloInfo) (*tls.Config, error) {
	if t, ok := hello.Context().Value(turnKey{}).(*Turn); ok {
		t.gate.turns <- struct{}{}
		t.held = true
		var gaveUp bool
		rawsock.Control(netconn.Raw(hello.Conn), func(fd int) { gaveUp = rawsock.GaveUp(fd) })
		if gaveUp {
			return nil, net.ErrClosed
		}
		for range 4 { // a handshake costs about as much as a busy event loop does between two yields
			runtime.Gosched()
		}
	}
	return nil, nil
}

// End ends the turn, if it has begun. t may be nil.
func (t *Turn) End() {
	if t != nil && t.held {
		t.held = false
		<-t.gate.turns
	}
}

// MaxHandshake is how much a peer may send for its TLS handshake, and again for its login, in bytes. It is ample for a
// certificate chain. crypto/tls alone would buffer 256 KiB for a peer that has proved nothing.
const MaxHandshake = 32 << 10

// Handshake completes the handshake of a connection over a netconn.Socket, and reads at most MaxHandshake bytes.
// A client waits for its turn at g. The cluster port has no turns, and passes nil.
func Handshake(c *tls.Conn, g *Gate) error {
	s := netconn.SocketOf(c)
	raw := s.Conn
	turn := new(Turn)
	s.Conn = &limited{raw, MaxHandshake, turn}
	defer func() { s.Conn = raw }()
	return turn.Handshake(g, c)
}

type limited struct {
	net.Conn
	left int
	turn *Turn
}

func (l *limited) NetConn() net.Conn { return l.Conn }

func (l *limited) Write(b []byte) (int, error) {
	l.turn.End()
	return l.Conn.Write(b)
}

func (l *limited) Read(b []byte) (int, error) {
	if l.left == 0 {
		return 0, errors.New("the handshake is too long")
	}
	n, err := l.Conn.Read(b[:min(len(b), l.left)])
	l.left -= n
	return n, err
}
