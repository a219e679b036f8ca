// Package handshake is the client's side of the start of a connection: following a
// cluster's leader, the TLS handshake and the login. The Go client, the commands and
// the load generator share it.
package handshake

import (
	"cmp"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"strings"

	"weensydb/internal/base/sys/network"
)

// ErrAuth matches every failure that a retry would repeat: a rejected login, and a TLS
// handshake that either side rejected.
var ErrAuth = errors.New("authentication failed")

// Options selects TLS and a login. The zero value selects neither.
type Options struct {
	TLS            *tls.Config
	User, Password string

	// These are for a Tracker.
	Network network.Network // nil: network.Default

	// ForProxy chooses the first in the list among the leaders of several shards, not the fastest. It also gives up a
	// silent node at once in favor of a follower, because a proxy decides for itself how long its writes wait.
	ForProxy bool
}

// Check reports whether o is usable for addr. Its errors do not contain the password.
func (o Options) Check(addr string) error {
	var unix error
	if o.TLS != nil && strings.HasPrefix(addr, "unix:") && o.TLS.ServerName == "" && !o.TLS.InsecureSkipVerify {
		unix = fmt.Errorf("TLS on %q needs a server name; WeensyDB does not use TLS on Unix sockets", addr)
	}
	return errors.Join(unix, o.checkCredentials())
}

// Run performs the TLS handshake and the login on a new connection to addr, and returns the
// connection to use from then on. The caller sets deadlines on conn, and closes it on failure.
func (o Options) Run(conn net.Conn, addr string) (net.Conn, error) {
	if err := o.Check(addr); err != nil {
		return nil, err
	}
	if config := o.TLS; config != nil {
		if host, _, _ := net.SplitHostPort(addr); config.ServerName == "" && !strings.HasPrefix(addr, "unix:") {
			config = config.Clone()
			config.ServerName = cmp.Or(host, "localhost")
		}
		secure := tls.Client(conn, config)
		if err := secure.Handshake(); err != nil {
			return nil, Classify(err)
		}
		conn = secure
	}
	if o.User != "" {
		if err := o.logIn(conn); err != nil {
			return nil, Classify(err)
		}
	}
	return conn, nil
}

// A TLSError is a TLS handshake that either side rejected. It matches ErrAuth.
type TLSError struct {
	Err   error
	Alert string // what the server sent, such as "tls: certificate required"; empty if the client rejected it
}

// NotTLS reports whether the server answered in plain text.
func (e *TLSError) NotTLS() bool {
	_, ok := errors.AsType[tls.RecordHeaderError](e.Err)
	return ok
}

func (e *TLSError) Error() string {
	switch {
	case e.NotTLS():
		return fmt.Sprintf("%v: the server did not answer in TLS", ErrAuth)
	case e.Alert != "":
		return fmt.Sprintf("%v: the server rejected the connection: %s", ErrAuth, e.Alert)
	}
	return fmt.Sprintf("%v: %v", ErrAuth, e.Err)
}

// Is reports whether target is ErrAuth.
func (e *TLSError) Is(target error) bool { return target == ErrAuth }

func (e *TLSError) Unwrap() error { return e.Err }

// Classify returns err as a *TLSError if it is one, and otherwise unchanged. Apply it to the
// first read after Run: in TLS 1.3 the server rejects a client certificate only after the
// client has finished its handshake.
func Classify(err error) error {
	if errors.Is(err, ErrAuth) {
		return err
	}
	if op, ok := errors.AsType[*net.OpError](err); ok && op.Op == "remote error" {
		return &TLSError{err, op.Err.Error()}
	}
	_, unverified := errors.AsType[*tls.CertificateVerificationError](err)
	if e := (&TLSError{Err: err}); unverified || e.NotTLS() {
		return e
	}
	return err
}

// Closed reports whether err means that the server closed or reset the connection. A server
// with TLS does that to a client without it.
func Closed(err error) bool {
	op, ok := errors.AsType[*net.OpError](err)
	return errors.Is(err, io.EOF) || ok && op.Op == "read" && !op.Timeout() && !errors.Is(err, net.ErrClosed)
}
