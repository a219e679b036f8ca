package load

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"strings"
	"time"

	"weensydb/internal/clients/handshake"
)

// A Target is a server to be measured.
type Target struct {
	Name     string   `json:"name"`          // in tables
	Address  string   `json:"address"`       // host:port or unix:/path
	Protocol Protocol `json:"protocol"`      // see Detect
	PID      int      `json:"pid,omitempty"` // whose processor time is counted; 0: nobody's

	// Security is TLS and the login for every connection. The Binary protocol logs in with SASL PLAIN.
	Security handshake.Options `json:"-"`
}

// Detect asks the server which protocol it speaks: Weensy, Classic or Redis. The question changes nothing.
func (t Target) Detect(ctx context.Context) (Protocol, error) {
	address := t.Address
	deadline, ok := ctx.Deadline()
	if !ok {
		deadline = time.Now().Add(10 * time.Second)
	}
	t.Protocol = "" // the question is text
	conn, err := t.dial(ctx, time.Until(deadline))
	if err != nil {
		return "", err
	}
	defer conn.Close()
	conn.SetDeadline(deadline)
	conn.Write([]byte("version\r\n")) // a server that has already closed may have said why
	answer := make([]byte, 512)
	n := 0
	for !bytes.Contains(answer[:n], []byte("\n")) {
		more, err := conn.Read(answer[n:])
		if n += more; more == 0 {
			return "", fmt.Errorf("%s: no answer to 'version': %w", address, errors.Join(handshake.Classify(err), errShort))
		}
	}
	switch line := string(answer[:n]); {
	case strings.HasPrefix(line, "VERSION "):
		return Classic, nil
	case line == "ERROR\r\n":
		return Weensy, nil
	case line == "CLIENT_ERROR unauthenticated\r\n":
		return "", handshake.ErrRequired
	case strings.HasPrefix(line, "-"):
		return Redis, nil
	default:
		return "", fmt.Errorf("%s uses an unknown protocol: it answered %.100q to 'version'", address, line)
	}
}

var errShort = errors.New("unterminated line")

// dial connects and logs in. The server has so long for the handshake and the login.
func (t Target) dial(ctx context.Context, timeout time.Duration) (net.Conn, error) {
	options := t.Security
	if err := options.Check(t.Address); err != nil {
		return nil, err
	}
	socket, err := handshake.Dial(ctx, t.Address)
	if err != nil {
		return nil, err
	}
	defer context.AfterFunc(ctx, func() { socket.Close() })()
	socket.SetDeadline(time.Now().Add(timeout))
	conn := socket
	if options.TLS != nil {
		conn = &carrier{Conn: socket}
	}
	if t.Protocol != Binary {
		conn, err = options.Run(conn, t.Address)
	} else if conn, err = (handshake.Options{TLS: options.TLS}).Run(conn, t.Address); err == nil && options.User != "" {
		err = logInSASL(conn, options.User, options.Password)
	}
	if err != nil {
		socket.Close()
		return nil, cmp.Or(ctx.Err(), err)
	}
	socket.SetDeadline(time.Time{})
	return conn, nil
}
