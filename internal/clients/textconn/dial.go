package textconn

import (
	"context"
	"net"
	"time"

	"weensydb/internal/base/sys/rawsock"
	"weensydb/internal/clients/handshake"
)

// A Dialer opens connections.
type Dialer struct {
	handshake.Options
	Timeout time.Duration     // of everything after the connect, and then of the Conn
	Room    int               // of the Conn
	SetUp   func(*Conn) error // ends the greeting, usually with Configure
}

// A Stage is a step of opening a connection.
type Stage int

// The stages, in order.
const (
	Search   Stage = iota // for the leader among several addresses
	Connect               // to the chosen address
	LogIn                 // including the TLS handshake
	Greeting              // including Dialer.SetUp
)

// A DialError says how far a connection has got.
type DialError struct {
	Stage Stage
	Addr  string // empty for Search
	Err   error
}

func (e *DialError) Error() string {
	if e.Stage <= Connect { // these errors name their address
		return e.Err.Error()
	}
	return e.Addr + ": " + e.Err.Error()
}

func (e *DialError) Unwrap() error { return e.Err }

// Dial makes one attempt to connect to the node that leader has chosen, to log in and to greet it. An error is a
// *DialError.
func (d Dialer) Dial(ctx context.Context, leader *handshake.Tracker) (*Conn, error) {
	var c *Conn
	stage := Connect
	link, err := leader.Connect(ctx, func(socket net.Conn, addr string) (_ *handshake.Identity, err error) {
		c = &Conn{Timeout: d.Timeout, Room: d.Room}
		limit := time.AfterFunc(d.Timeout, func() { socket.Close() }) // also if bytes keep trickling in
		stage = LogIn
		if c.Conn, err = d.Run(rawsock.Wrap(socket), addr); err == nil {
			stage, err = Greeting, c.askVersion()
		}
		if err == nil {
			err = d.SetUp(c)
		}
		if !limit.Stop() {
			return nil, ErrSilent
		}
		if err == nil {
			stage = Connect // of another attempt
		}
		return c.Identity, handshake.Classify(err)
	})
	switch {
	case link.Node == nil:
		return nil, &DialError{Search, "", err}
	case err != nil:
		return nil, &DialError{stage, link.Addr, err}
	}
	c.Link = link
	return c, nil
}
