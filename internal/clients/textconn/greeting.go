package textconn

import (
	"bytes"
	"errors"
	"fmt"
	"strings"

	"weensydb/internal/base/errs"
	"weensydb/internal/base/unixtime"
	"weensydb/internal/clients/handshake"
	"weensydb/internal/wire"
)

// ErrDialect means that a server cannot switch to the protocol that the client needs.
var ErrDialect = errors.New("this listener speaks only the WeensyDB dialect: " +
	"upgrade the server or use the address of its memcache listener")

// ErrOldServer matches the errors of CheckVersion.
var ErrOldServer = errs.Detail(errors.ErrUnsupported, "the server is too old")

// A ReplyError is a line with which a server has rejected a request.
type ReplyError string

func (e ReplyError) Error() string { return string(e) }

// Is reports whether target is handshake.ErrNoLeader and the line means that.
func (e ReplyError) Is(target error) bool { return handshake.ReplyError(e).Is(target) }

// Server is what the greeting tells about a server.
type Server struct {
	Listener wire.Dialect // the protocol in which the connection has started
	Version  string       // empty if it speaks only the dialect, as the servers of the laboratory do
}

// IsWeensyDB reports whether the server is WeensyDB rather than memcached.
func (s Server) IsWeensyDB() bool {
	return s.Listener == wire.Weensy || strings.Contains(s.Version, "weensydb")
}

// CanSwitch reports whether the server speaks both text protocols on one connection.
func (s Server) CanSwitch() bool { return s.IsWeensyDB() && s.Version != "" }

// MaxExptime returns the latest expiry that the server accepts, in Unix seconds.
func (s Server) MaxExptime() int64 {
	if s.IsWeensyDB() {
		return unixtime.Max
	}
	return unixtime.Max32
}

// oldestMinor is that of 0.7.0, the oldest release whose servers the clients support.
const oldestMinor = 7

// CheckVersion returns an error that matches ErrOldServer if a reply to version names an older release.
func CheckVersion(version string) error {
	_, release, _ := strings.Cut(version, "-weensydb-")
	var minor int
	if _, err := fmt.Sscanf(release, "0.%d.", &minor); err != nil || minor >= oldestMinor {
		return nil
	}
	return errs.Detail(ErrOldServer, fmt.Sprintf("the server runs WeensyDB %.20s, and this client needs 0.%d.0 or later: "+
		"upgrade the server, or use a client of its own release", release, oldestMinor))
}

// askVersion finds out the listener's protocol. Only a memcache listener tells its version. A dialect listener answers
// ERROR, and nothing has happened.
func (c *Conn) askVersion() error {
	var r wire.Reply
	c.Dialect = wire.Memcache
	switch err := c.Ask(wire.Memcache.AppendVersion(nil), &r); {
	case err != nil:
		return err
	case r.Kind == wire.ReplyVersion:
		c.Server = Server{wire.Memcache, string(r.Rest)}
	case string(r.Line) == wire.ErrUnknown:
		c.Dialect, c.Listener = wire.Weensy, wire.Weensy
	default:
		return rejection(&r)
	}
	return nil
}

// Configure checks the release of a WeensyDB server, and selects protocol d. It also asks the server to reject a request
// for a key that a prepared transaction holds, which would otherwise block the connection without an explanation,
// and whether it accepts stamps.
//
// All that takes one round trip, which the requests in then share. The caller reads their replies.
func (c *Conn) Configure(d wire.Dialect, then []byte) error {
	requests := c.settings(d)
	if out := append(bytes.Join(requests, nil), then...); len(out) > 0 {
		c.Write(out) // a failure shows in the replies
	}
	for i := range requests {
		var r wire.Reply
		switch err := c.Next(&r); {
		case err != nil:
			return err
		case i == len(requests)-1 && r.Kind == wire.ReplyIdentity:
			c.Offer.Read(&r)
		case i == len(requests)-1:
			c.Offer.Refusal = string(r.Line)
		case r.Kind == wire.ReplyVersion:
			c.Version = string(r.Rest)
		case r.Kind != wire.ReplyOK && string(r.Line) != wire.ErrUnknown:
			return rejection(&r)
		}
	}
	if d != c.Listener && !c.CanSwitch() {
		return ErrDialect
	}
	c.Dialect = d
	return CheckVersion(c.Version)
}

// settings returns the requests of Configure. The last asks for the Offer.
func (c *Conn) settings(d wire.Dialect) (requests [][]byte) {
	if !c.IsWeensyDB() {
		return nil
	}
	if c.Listener == wire.Weensy {
		requests = append(requests, wire.Weensy.AppendProtocol(nil, wire.Memcache), wire.Memcache.AppendVersion(nil))
	}
	requests = append(requests, wire.Memcache.AppendNoWait(nil))
	if d == wire.Weensy {
		requests = append(requests, wire.Memcache.AppendProtocol(nil, d))
	}
	return append(requests, d.AppendStamps(nil))
}

func rejection(r *wire.Reply) error {
	if string(r.Line) == wire.ErrUnauthenticated {
		return handshake.ErrRequired
	}
	return ReplyError(r.Line)
}
