package client

import (
	"context"
	"errors"
	"time"

	"weensydb/internal/handshake"
	"weensydb/wire"
)

// failoverPause bounds the pause between attempts during a change of leader.
const failoverPause = 50 * time.Millisecond

var errDeposed = errors.New("the leader was deposed, or its storage has failed")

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
	return errors.Is(err, handshake.ErrNoLeader) || cl.cluster != nil && (isTrouble(err) || errors.Is(err, errDialect))
}

// connect opens a connection to the server, or to the chosen node of a cluster. The latter
// is closed when that node is given up.
func (cl *Client) connect(ctx context.Context, room int) (*conn, error) {
	if cl.cluster == nil {
		return dial(ctx, cl.config, room)
	}
	node, err := cl.cluster.Choose(ctx)
	if err != nil {
		return nil, unavailableError{cl.config.explain(err)}
	}
	config := *cl.config
	config.Addr = node.Addr
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	defer context.AfterFunc(node.Replaced, cancel)()
	n, err := dial(ctx, &config, room)
	if err != nil {
		return nil, err
	}
	socket := n.socket()
	n.node, n.unwatch = node, context.AfterFunc(node.Dead, func() { socket.Close() })
	return n, nil
}

// Close closes the connection.
func (n *conn) Close() error {
	if n.unwatch != nil {
		n.unwatch()
	}
	return n.Conn.Close()
}

// lastWord returns an error if a SERVER_ERROR line stands for all remaining replies
// because the leader has changed.
func (n *conn) lastWord(line []byte) error {
	switch {
	case handshake.IsNoLeader(line):
		return handshake.ErrNoLeader
	case n.node != nil && string(line) == wire.ErrOutcome:
		return errDeposed
	}
	return nil
}

// serve carries calls over n until it breaks, the client is closed or another node is chosen.
func (cl *Client) serve(n *conn) error {
	life, end := context.WithCancel(cl.life)
	defer end()
	if n.node != nil {
		defer context.AfterFunc(n.node.Replaced, end)()
	}
	return newPipeline(n).serve(cl.calls, life)
}

// acrossFailover repeats try, which must change nothing, while it fails because the leader
// is changing. It starts no attempt later than Config.Timeout after the first failure.
func (cl *Client) acrossFailover(ctx context.Context, try func() error) error {
	var began time.Time
	for retry := (backoff{firstPause, failoverPause}); ; {
		err := try()
		if began.IsZero() {
			began = time.Now()
		}
		if isUnavailable(err) || !cl.isFailover(err) || time.Since(began) >= cl.config.Timeout {
			return err
		}
		if !retry.pause(ctx) {
			return ctx.Err()
		}
	}
}
