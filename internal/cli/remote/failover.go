package remote

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"net"
	"os"
	"strings"
	"time"

	"weensydb/internal/cli/exit"
	"weensydb/internal/clients/handshake"
	"weensydb/internal/wire"
)

// Dial connects to a server, or to the leader among a comma-separated list of addresses. It
// logs in and detects the server's dialect.
func (s Security) Dial(list string, timeout time.Duration) (c *Client, err error) {
	leader, err := s.track(list, timeout)
	if err != nil {
		return nil, err
	}
	ctx, began := context.Background(), time.Now()
	leader.Retry(ctx, func() (again bool) {
		c, again, err = s.connect(ctx, leader, list, timeout)
		return again && time.Since(began) < timeout // the first attempt counts too
	})
	if err != nil {
		leader.Close()
	}
	return c, err
}

// Leader returns the address of the list that Dial would use. It does not contact a single
// address.
func (s Security) Leader(ctx context.Context, list string, timeout time.Duration) (string, error) {
	if len(handshake.Split(list)) == 1 {
		return list, nil
	}
	leader, err := s.track(list, timeout)
	if err != nil {
		return "", err
	}
	defer leader.Close()
	node, err := leader.Choose(ctx)
	if err != nil {
		return "", s.explainSearch(list, err)
	}
	return node.Addr, nil
}

// track checks the addresses of the list, and returns a Tracker for them.
func (s Security) track(list string, timeout time.Duration) (*handshake.Tracker, error) {
	if err := s.CheckAddr(list); err != nil {
		return nil, err
	}
	for _, addr := range handshake.Split(list) {
		if _, _, err := net.SplitHostPort(addr); err != nil && !strings.HasPrefix(addr, "unix:") {
			return nil, exit.Misused("--server %s: must be host:port or unix:/path, or a comma-separated list of these", list)
		}
	}
	return s.Track(list, timeout), nil
}

func (s Security) explainSearch(list string, err error) error {
	return cmp.Or(s.Explain(list, err), exit.Unreachable("%w", err))
}

// connect is one attempt to connect, log in and detect the server's dialect. again reports
// that it has failed because the leader may be changing.
func (s Security) connect(ctx context.Context, leader *handshake.Tracker, list string, timeout time.Duration) (c *Client, again bool, err error) {
	link, err := leader.Connect(ctx, func(socket net.Conn, addr string) (err error) {
		c = &Client{Addr: addr, Node: addr, Timeout: timeout, Security: s, leader: leader, dialTimeout: timeout}
		if c.Conn, err = s.start(socket, addr, timeout); err != nil {
			return err
		}
		return c.detect()
	})
	switch {
	case link.Node == nil:
		return nil, false, s.explainSearch(list, err)
	case c == nil:
		return nil, leader.IsList(), exit.Unreachable("%w", &DialError{link.Addr, Cause(err)})
	case errors.Is(err, handshake.ErrNoLeader):
		return nil, true, exit.Unreachable("%s: %w", link.Addr, handshake.ErrNoLeader)
	case err != nil:
		return nil, leader.IsList() && exit.Code(err) == exit.CodeUnreachable, err
	}
	c.Addr, c.Listener, c.link = list, c.Dialect, link
	return c, false, nil
}

// deliver sends a request that belongs to t, if that is not nil, and returns its first reply,
// which is in the given dialect. After a change of leader it reconnects and sends the request
// again, if that is safe.
func (c *Client) deliver(request []byte, t *Transaction, dialect wire.Dialect) (r *wire.Reply, err error) {
	ctx := cmp.Or(c.interrupt, context.Background())
	var fatal error // why reconnecting is pointless
	c.leader.Retry(ctx, func() bool {
		if err != nil {
			if again, failed := c.reconnect(ctx, t); again {
				return true
			} else if fatal = failed; fatal != nil {
				return false
			}
		}
		r, err = c.attempt(request, dialect)
		return errors.Is(err, handshake.ErrNoLeader) ||
			err != nil && c.link.Listed && !errors.Is(err, wire.ErrReply) && (c.Transaction != nil || isRepeatable(request))
	})
	if err == nil {
		return r, nil
	} else if !errors.Is(err, handshake.ErrNoLeader) {
		return nil, c.lost(err)
	}
	c.Broken = true
	return nil, cmp.Or(fatal, exit.Unreachable("%s: the request was not executed: %w", c.Addr, handshake.ErrNoLeader))
}

// attempt sends a request once and reads a reply in the given dialect.
func (c *Client) attempt(request []byte, dialect wire.Dialect) (*wire.Reply, error) {
	if c.link.Replaced.Err() != nil {
		return nil, handshake.ErrNoLeader
	}
	defer func(current wire.Dialect) { c.Dialect = current }(c.Dialect)
	c.Dialect = dialect
	unsent := c.write(request)
	if errors.Is(unsent, os.ErrDeadlineExceeded) {
		return nil, unsent
	}
	r, err := c.receive() // a server that has already closed may have said why
	if err != nil {
		return nil, cmp.Or(unsent, err)
	}
	last := c.link.LastWord(r.Line)
	if last == handshake.ErrDeposed {
		return nil, ReplyError(r.Line)
	}
	return r, cmp.Or(last, unsent)
}

// isRepeatable reports whether executing the request twice is the same as executing it once.
func isRepeatable(request []byte) bool {
	line, _, _ := bytes.Cut(request, []byte("\r\n"))
	switch verb, rest, _ := strings.Cut(string(line), " "); verb {
	case "get", "gets", "me", "version", "stats", "keys", "locks", "mailboxes", "prepared", "lru_crawler", "backup",
		"nowait", "protocol", "begin", "abort", "peek", "backlog", "holders", "backlog_retries":
		return true
	case "commit":
		return rest != "" // of a prepared transaction
	}
	return false
}

// reconnect is one attempt to replace the connection by one to the current leader, in the
// same state. Its results are those of connect.
func (c *Client) reconnect(ctx context.Context, t *Transaction) (again bool, err error) {
	c.hangUp()
	fresh, again, err := c.Security.connect(ctx, c.leader, c.Addr, c.dialTimeout)
	if err != nil {
		return again, err
	}
	if err := fresh.restore(c, t); err != nil {
		fresh.hangUp()
		return true, err
	}
	c.Node, c.Conn, c.link = fresh.Node, fresh.Conn, fresh.link
	c.in, c.start, c.taken = fresh.in, fresh.start, fresh.taken
	c.ahead = 0
	if c.interrupt != nil {
		c.disarm()
		c.disarm = context.AfterFunc(ctx, func() { fresh.Conn.Close() })
	}
	return false, nil
}

// restore gives a new connection the protocol and settings of old, and the requests of t.
func (c *Client) restore(old *Client, t *Transaction) error {
	var queued []sentRequest
	dialect := old.Dialect
	var setup []sentRequest // each must succeed: without begin, the rest would be executed at once
	if t != nil {
		dialect = t.sent[0].dialect
	}
	if c.Dialect != dialect {
		setup = append(setup, c.record(c.Dialect.AppendProtocol(nil, dialect)))
	}
	if old.noWait {
		setup = append(setup, sentRequest{dialect, dialect.AppendNoWait(nil), c.Timeout})
	}
	if t != nil {
		setup, queued = append(setup, t.sent[0]), t.sent[1:]
	}
	requests := append(setup, queued...)
	for i, s := range requests {
		if i >= len(setup) {
			c.following = requests[i+1:]
		}
		r, err := c.attempt(s.request, s.dialect)
		if err != nil {
			return err
		}
		if i < len(setup) && r.Kind != wire.ReplyOK {
			return ReplyError(r.Line)
		}
	}
	return nil
}
