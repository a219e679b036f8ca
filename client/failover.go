package client

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"weensydb/internal/base/errs"
	"weensydb/internal/clients/handshake"
	"weensydb/internal/clients/textconn"
	"weensydb/internal/wire"
)

// isUnavailable reports whether err is a failed search for the leader, which may succeed later.
func isUnavailable(err error) bool {
	failure, ok := errors.AsType[*textconn.DialError](err)
	return ok && failure.Stage == textconn.Search && !isRejected(err)
}

// isFailover reports whether err may be due to a change of leader. With one address, only
// the server's own word counts.
func (cl *Client) isFailover(err error) bool {
	return errors.Is(err, handshake.ErrNoLeader) || cl.leader.IsList() && isTrouble(err)
}

var errNoStamps = errs.Detail(errors.ErrUnsupported, "the server is not WeensyDB 0.8.0 or later")

// dialer returns a Dialer that opens n.
func (cl *Client) dialer(n *conn, room int) textconn.Dialer {
	setUp := func(c *textconn.Conn) error {
		n.adopt(c)
		if err := n.greet(); err != nil {
			return err
		}
		cl.unstamped.Store(!c.Offer.Accepted() && !c.Offer.Pending())
		if cl.config.ExactlyOnce && !c.Offer.Accepted() {
			return fmt.Errorf("Config.ExactlyOnce: %w", cmp.Or(refusals[c.Offer.Refusal], errNoStamps))
		}
		return nil
	}
	return textconn.Dialer{Options: cl.config.handshake(), Timeout: cl.config.Timeout, Room: room, SetUp: setUp}
}

// connect opens a connection to the server, or to the chosen node of a cluster. room is that of the connection.
func (cl *Client) connect(ctx context.Context, room int) (*conn, error) {
	n := new(conn)
	_, err := cl.dialer(n, room).Dial(ctx, cl.leader)
	if err == nil {
		return n, nil
	}
	if reply, ok := errors.AsType[textconn.ReplyError](err); ok {
		refused := refusal(string(reply))
		err = errs.Detail(errors.Join(err, refused), strings.TrimSuffix(err.Error(), string(reply))+refused.Error())
	}
	if cl.config.TLS == nil && handshake.Closed(err) {
		err = fmt.Errorf("the server closed the connection; if it uses TLS, set Config.TLS: %w", err)
	}
	if !isUnavailable(err) && (cl.breaker != nil || cl.config.LazyConnect) { // any other error would pass for an outage
		err = cl.config.diagnose(ctx, err)
	}
	return nil, err
}

// askAside sends a request over a connection of its own, because the reply may be long or late. It passes each
// line to accept, until that reports the last one or fails.
func (cl *Client) askAside(ctx context.Context, request func(*conn) []byte, accept func(*wire.Reply) (bool, error)) error {
	n, err := cl.connect(ctx, inputRoom)
	if err != nil {
		return err
	}
	defer n.Close()
	defer context.AfterFunc(ctx, func() { n.Close() })()
	_, err = n.Write(request(n))
	var r wire.Reply
	for last := false; err == nil && !last; {
		if err = n.Next(&r); err == nil {
			last, err = accept(&r)
		}
	}
	return err
}

// serve carries calls over n until it breaks, the client is closed or another node is chosen.
func (cl *Client) serve(n *conn) error {
	life, end := context.WithCancel(cl.life)
	defer end()
	defer context.AfterFunc(n.Link.Replaced, end)()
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
