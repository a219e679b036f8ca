package client

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"time"

	"weensydb/internal/base/sys/rawsock"
	"weensydb/internal/clients/handshake"
)

// An unavailableError is a search for the leader that has failed.
type unavailableError struct{ error }

func (e unavailableError) Unwrap() error { return e.error }

// isUnavailable reports whether err is a search that may succeed later.
func isUnavailable(err error) bool {
	_, ok := errors.AsType[unavailableError](err)
	return ok && !isRejected(err)
}

// isFailover reports whether err may be due to a change of leader. With one address, only
// the server's own word counts. errDialect is also what a close in mid-greeting looks like.
func (cl *Client) isFailover(err error) bool {
	return errors.Is(err, handshake.ErrNoLeader) || cl.leader.IsList() && (isTrouble(err) || errors.Is(err, errDialect))
}

// connect opens a connection to the server, or to the chosen node of a cluster, and makes sure
// that it speaks memcached's protocol. room is that of the connection.
func (cl *Client) connect(ctx context.Context, room int) (n *conn, err error) {
	link, err := cl.leader.Connect(ctx, func(socket net.Conn, addr string) (err error) {
		n, err = cl.start(socket, addr, room)
		return err
	})
	switch {
	case link.Node == nil:
		return nil, unavailableError{cl.config.explain(err)}
	case err != nil && (cl.breaker != nil || cl.config.LazyConnect): // any other error would pass for an outage
		return nil, cl.config.diagnose(ctx, err)
	case err != nil:
		return nil, err
	}
	n.link = link
	return n, nil
}

// start logs in on a new socket and greets the server.
func (cl *Client) start(socket net.Conn, addr string, room int) (*conn, error) {
	n := &conn{Conn: rawsock.Wrap(socket), timeout: cl.config.Timeout, room: room}
	limit := time.AfterFunc(n.timeout, func() { socket.Close() }) // also if bytes keep trickling in
	if err := n.open(cl.config, addr); !limit.Stop() {
		return nil, fmt.Errorf("%s: %w", addr, errSilent)
	} else if err != nil {
		return nil, fmt.Errorf("%s: %w", addr, err)
	}
	return n, nil
}

// Close closes the connection.
func (n *conn) Close() error {
	if n.link.Release != nil {
		n.link.Release()
	}
	return n.Conn.Close()
}

// serve carries calls over n until it breaks, the client is closed or another node is chosen.
func (cl *Client) serve(n *conn) error {
	life, end := context.WithCancel(cl.life)
	defer end()
	defer context.AfterFunc(n.link.Replaced, end)()
	defer context.AfterFunc(cl.generation.join(), func() {
		end()
		time.AfterFunc(lastReplies, func() { n.socket().Close() })
	})()
	n.breaker = cl.breaker
	return cl.carry(n, life)
}

// acrossFailover repeats try, which must change nothing, while the leader is changing.
func (cl *Client) acrossFailover(ctx context.Context, try func() error) (err error) {
	ended := cl.leader.Retry(ctx, func() bool {
		err = try()
		return !isUnavailable(err) && cl.isFailover(err)
	})
	return cmp.Or(ended, err)
}
