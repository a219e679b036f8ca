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
	"weensydb/internal/handshake"
	"weensydb/wire"
)

// failoverPause is the delay between attempts during a change of leader.
const failoverPause = 20 * time.Millisecond

// Dial connects to a server, or to the leader among a comma-separated list of addresses. It
// logs in and detects the server's dialect.
func (s Security) Dial(list string, timeout time.Duration) (*Client, error) {
	cluster, err := s.track(list, timeout)
	if err != nil {
		return nil, err
	}
	for began := time.Now(); ; time.Sleep(failoverPause) {
		c, again, err := s.dialLeader(context.Background(), cluster, list, timeout)
		if again && time.Since(began) < timeout {
			continue
		}
		if err != nil && cluster != nil {
			cluster.Close()
		}
		return c, err
	}
}

// Leader returns the address of the list that Dial would use. It does not contact a single
// address.
func (s Security) Leader(ctx context.Context, list string, timeout time.Duration) (string, error) {
	if len(handshake.Split(list)) == 1 {
		return list, nil
	}
	cluster, err := s.track(list, timeout)
	if err != nil {
		return "", err
	}
	defer cluster.Close()
	node, err := s.choose(ctx, cluster, list)
	if err != nil {
		return "", err
	}
	return node.Addr, nil
}

// track checks the addresses of the list. It returns nil if there is only one.
func (s Security) track(list string, timeout time.Duration) (*handshake.Tracker, error) {
	if err := s.CheckAddr(list); err != nil {
		return nil, err
	}
	addrs := handshake.Split(list)
	for _, addr := range addrs {
		if _, _, err := net.SplitHostPort(addr); err != nil && !strings.HasPrefix(addr, "unix:") {
			return nil, exit.Misused("--server %s: must be host:port or unix:/path, or a comma-separated list of these", list)
		}
	}
	if len(addrs) == 1 {
		return nil, nil
	}
	return s.Track(addrs, timeout), nil
}

func (s Security) choose(ctx context.Context, cluster *handshake.Tracker, list string) (*handshake.Node, error) {
	node, err := cluster.Choose(ctx)
	if err != nil {
		return nil, cmp.Or(s.Explain(list, err), exit.Unreachable("%w", err))
	}
	return node, nil
}

// dialLeader is one attempt to connect. again reports that it has failed because the leader
// may be changing.
func (s Security) dialLeader(ctx context.Context, cluster *handshake.Tracker, list string, timeout time.Duration) (c *Client, again bool, err error) {
	node := &handshake.Node{Addr: list, Dead: context.Background()}
	if cluster != nil {
		if node, err = s.choose(ctx, cluster, list); err != nil {
			return nil, false, err
		}
	}
	c, err = s.dialNode(node.Dead, node.Addr, timeout)
	switch {
	case errors.Is(err, handshake.ErrNoLeader):
		return nil, true, exit.Unreachable("%s: %w", node.Addr, handshake.ErrNoLeader)
	case err != nil:
		return nil, cluster != nil && exit.Code(err) == exit.CodeUnreachable, err
	}
	c.Addr, c.cluster, c.replaced = list, cluster, node.Replaced
	return c, false, nil
}

// deliver sends a request that belongs to t, if that is not nil, and returns its first reply,
// which is in the given dialect. After a change of leader it reconnects and sends the request
// again, if that is safe.
func (c *Client) deliver(request []byte, t *Transaction, dialect wire.Dialect) (*wire.Reply, error) {
	r, err := c.attempt(request, dialect)
	for began := time.Now(); err != nil; {
		declined := errors.Is(err, handshake.ErrNoLeader)
		repeatable := c.cluster != nil && !errors.Is(err, wire.ErrReply) && (c.Transaction != nil || isRepeatable(request))
		if !declined && !repeatable {
			return nil, c.lost(err)
		}
		if failed := c.reconnect(t, began); failed != nil {
			if c.Broken = true; !declined {
				return nil, c.lost(err)
			}
			return nil, failed
		}
		r, err = c.attempt(request, dialect)
	}
	return r, nil
}

// attempt sends a request once and reads a reply in the given dialect.
func (c *Client) attempt(request []byte, dialect wire.Dialect) (*wire.Reply, error) {
	if c.replaced != nil && c.replaced.Err() != nil {
		return nil, handshake.ErrNoLeader
	}
	defer func(current wire.Dialect) { c.Dialect = current }(c.Dialect)
	c.Dialect = dialect
	c.Conn.SetWriteDeadline(time.Now().Add(c.Timeout))
	_, unsent := c.Conn.Write(request)
	if errors.Is(unsent, os.ErrDeadlineExceeded) {
		return nil, unsent
	}
	r, err := c.receive() // a server that has already closed may have said why
	switch {
	case err == nil && handshake.IsNoLeader(r.Line):
		return nil, handshake.ErrNoLeader
	case err == nil && c.cluster != nil && string(r.Line) == wire.ErrOutcome:
		return nil, ReplyError(r.Line)
	}
	return r, cmp.Or(unsent, err)
}

// isRepeatable reports whether executing the request twice is the same as executing it once.
func isRepeatable(request []byte) bool {
	line, _, _ := bytes.Cut(request, []byte("\r\n"))
	switch verb, rest, _ := strings.Cut(string(line), " "); verb {
	case "get", "gets", "me", "version", "stats", "locks", "mailboxes", "prepared", "lru_crawler", "backup",
		"nowait", "protocol", "begin", "abort":
		return true
	case "commit":
		return rest != "" // of a prepared transaction
	}
	return false
}

// reconnect replaces the connection by one to the current leader, in the same state. It
// gives up when the failover that began at that time has taken too long.
func (c *Client) reconnect(t *Transaction, began time.Time) error {
	c.detach()
	c.Conn.Close()
	ctx := cmp.Or(c.interrupt, context.Background())
	for ; time.Since(began) < c.dialTimeout && ctx.Err() == nil; time.Sleep(failoverPause) {
		fresh, again, err := c.Security.dialLeader(ctx, c.cluster, c.Addr, c.dialTimeout)
		if again {
			continue
		} else if err != nil {
			return err
		}
		if err := fresh.restore(c, t); err != nil {
			fresh.detach()
			fresh.Conn.Close()
			continue
		}
		c.Node, c.Conn, c.detach, c.replaced = fresh.Node, fresh.Conn, fresh.detach, fresh.replaced
		c.in, c.start, c.taken = fresh.in, fresh.start, fresh.taken
		if c.interrupt != nil {
			c.disarm()
			c.disarm = context.AfterFunc(ctx, func() { fresh.Conn.Close() })
		}
		return nil
	}
	return exit.Unreachable("%s: the request was not executed: %w", c.Addr, handshake.ErrNoLeader)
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
		setup = append(setup, sentRequest{c.Dialect, c.Dialect.AppendProtocol(nil, dialect)})
	}
	if old.noWait {
		setup = append(setup, sentRequest{dialect, dialect.AppendNoWait(nil)})
	}
	if t != nil {
		setup, queued = append(setup, t.sent[0]), t.sent[1:]
	}
	for i, s := range append(setup, queued...) {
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
