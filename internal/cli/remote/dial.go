package remote

import (
	"cmp"
	"context"
	"errors"
	"net"
	"strings"
	"time"

	"weensydb/internal/cli/exit"
	"weensydb/internal/clients/handshake"
	"weensydb/internal/clients/textconn"
	"weensydb/internal/wire"
)

// A setUpFunc is a textconn.Dialer.SetUp.
type setUpFunc = func(*textconn.Conn) error

// Dial connects to a server, or to the leader among a comma-separated list of addresses, and logs in. The connection
// has the protocol of its listener.
func (s Security) Dial(list string, timeout time.Duration) (*Client, error) {
	return s.DialContext(context.Background(), list, timeout)
}

// DialContext is Dial for a connection that is closed when ctx ends.
func (s Security) DialContext(ctx context.Context, list string, timeout time.Duration) (*Client, error) {
	return s.dial(ctx, list, timeout, func(c *textconn.Conn) error { return c.Configure(c.Listener, nil) })
}

// DialRaw is Dial for any release, and leaves the connection in its initial state.
func (s Security) DialRaw(list string, timeout time.Duration) (*Client, error) {
	return s.dial(context.Background(), list, timeout, func(*textconn.Conn) error { return nil })
}

func (s Security) dial(ctx context.Context, list string, timeout time.Duration, setUp setUpFunc) (*Client, error) {
	if err := s.CheckList(list); err != nil {
		return nil, err
	}
	c := &Client{Addr: list, Security: s, leader: s.Track(list, timeout), dialTimeout: timeout, interrupt: ctx}
	if err := c.awaitLeader(func() (bool, error) { return c.connect(setUp) }); err != nil {
		c.leader.Close()
		return nil, err
	}
	return c, nil
}

// awaitLeader repeats an attempt to connect while the leader may be changing.
func (c *Client) awaitLeader(connect func() (again bool, err error)) (err error) {
	began := time.Now()
	c.leader.Retry(c.interrupt, func() (again bool) {
		again, err = connect()
		return again && time.Since(began) < c.dialTimeout // the first attempt counts too
	})
	return err
}

// connect is one attempt to get a new connection. again reports that it has failed because the leader may be changing.
func (c *Client) connect(setUp setUpFunc) (again bool, _ error) {
	dialer := textconn.Dialer{Options: c.Security.Options, Timeout: c.dialTimeout, Room: 64 << 10, SetUp: setUp}
	conn, err := dialer.Dial(c.interrupt, c.leader)
	if failure, ok := errors.AsType[*textconn.DialError](err); ok {
		err = c.Security.ExplainDial(c.Addr, c.dialTimeout, failure)
		unreachable := exit.Code(err) == exit.CodeUnreachable
		if c.resendsWrites {
			return unreachable || Transient(c.Timeout)(err) > 0, err
		}
		mayBeFailover := errors.Is(err, handshake.ErrNoLeader) || c.leader.IsList() && unreachable
		return failure.Stage != textconn.Search && mayBeFailover, err
	}
	c.Conn, c.Node, c.Heard = conn, conn.Link.Addr, time.Now()
	c.Broken = false
	c.MaxValue, c.Link.Listed = MaxValue, c.Link.Listed || c.resendsWrites
	c.armInterrupt()
	return false, nil
}

// Leader returns the address of the list that Dial would use. It does not contact a single address.
func (s Security) Leader(ctx context.Context, list string, timeout time.Duration) (string, error) {
	if len(handshake.Split(list)) == 1 {
		return list, nil
	}
	c, err := s.dial(ctx, list, timeout, func(*textconn.Conn) error { return nil })
	if err != nil {
		return "", err
	}
	defer c.Close()
	return c.Node, nil
}

// CheckList returns a usage error unless s can connect to all addresses of the list.
func (s Security) CheckList(list string) error {
	if err := s.CheckAddr(list); err != nil {
		return err
	}
	for _, addr := range handshake.Split(list) {
		if _, _, err := net.SplitHostPort(addr); err != nil && !strings.HasPrefix(addr, "unix:") {
			return exit.Misused("--server %s: must be host:port or unix:/path, or a comma-separated list of these", list)
		}
	}
	return nil
}

// ExplainDial adds advice and an exit code to the error of a connection to list, also if the Go client has made it.
func (s Security) ExplainDial(list string, timeout time.Duration, err error) error {
	failure, ok := errors.AsType[*textconn.DialError](err)
	if !ok || failure.Stage == textconn.Search {
		return cmp.Or(s.Explain(list, err), exit.Unreachable("%w", err))
	}
	addr, err := failure.Addr, failure.Err
	if failure.Stage == textconn.Connect {
		failure.Err = Cause(err)
		return exit.Unreachable("no server at %s: start one with 'weensydb serve' or give its address with --server (%w)", addr, failure)
	}
	if explained := s.Explain(addr, err); explained != nil {
		return explained
	}
	if reply, ok := errors.AsType[handshake.ReplyError](err); ok {
		err = ReplyError(reply)
	}
	switch _, rejected := errors.AsType[ReplyError](err); {
	case errors.Is(err, handshake.ErrNoLeader):
		return exit.Unreachable("%s: %w", addr, handshake.ErrNoLeader)
	case rejected:
		return exit.Refused("%s rejected the connection: %w", addr, err)
	case failure.Stage == textconn.LogIn:
		return exit.Unreachable("%s: the TLS handshake or the login failed: %w", addr, describe(err, timeout))
	case errors.Is(err, wire.ErrReply):
		return exit.Unreachable("%s is not a WeensyDB or memcached server: it replied in an unknown protocol", addr)
	case errors.Is(err, textconn.ErrOldServer):
		return exit.Refused("%s: %w", addr, err)
	case errors.Is(err, textconn.ErrDialect):
		return exit.Misused("%s: %w", addr, err)
	case errors.Is(err, textconn.ErrSilent), handshake.Closed(err):
		return noReply(addr, describe(err, timeout))
	}
	return exit.Unreachable("%w", failure)
}
