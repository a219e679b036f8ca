package handshake

import (
	"context"
	"errors"
	"math/rand/v2"
	"net"
	"time"

	"weensydb/internal/base/chans"
	"weensydb/internal/wire"
)

// ErrDeposed means that the outcome of the unanswered requests is unknown.
var ErrDeposed = errors.New("the leader was deposed, or its storage has failed")

// A Link ties a connection to the node that a Tracker chose for it.
type Link struct {
	*Node
	Listed  bool        // the node is one of several, so another may take over
	Release func() bool // keeps the Tracker from closing the connection
}

// Connect dials the chosen node and calls start, which logs in and greets it. The socket is
// closed when that node is given up. After an error, Link.Node is nil if none was chosen.
func (t *Tracker) Connect(ctx context.Context, start func(socket net.Conn, addr string) error) (Link, error) {
	node, err := t.Choose(ctx)
	if err != nil {
		return Link{}, err
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	defer context.AfterFunc(node.Replaced, cancel)()
	dialing, stop := context.WithTimeout(ctx, t.timeout)
	defer stop()
	socket, err := t.options.dial(dialing, node.Addr)
	if err != nil {
		return Link{Node: node}, err
	}
	hangUp := func() { socket.Close() }
	defer context.AfterFunc(ctx, hangUp)()
	if err := start(socket, node.Addr); err != nil {
		hangUp()
		return Link{Node: node}, err
	}
	return Link{node, t.IsList(), context.AfterFunc(node.Dead, hangUp)}, nil
}

// LastWord returns ErrNoLeader or ErrDeposed if a reply line stands for all remaining replies.
func (l Link) LastWord(line []byte) error {
	switch {
	case IsNoLeader(line):
		return ErrNoLeader
	case l.Listed && string(line) == wire.ErrOutcome:
		return ErrDeposed
	}
	return nil
}

// Retry repeats try while it reports that the leader may be changing, until the Tracker's
// timeout has passed since the first failure. It returns an error only if ctx ends first.
func (t *Tracker) Retry(ctx context.Context, try func() (again bool)) error {
	again, backoff := try(), NewBackoff(10*time.Millisecond, failoverPause)
	for began := time.Now(); again && time.Since(began) < t.timeout; again = try() {
		if !backoff.Pause(ctx) {
			return ctx.Err()
		}
	}
	return nil
}

// failoverPause limits the pause between attempts during a change of leader.
const failoverPause = 50 * time.Millisecond

// A Backoff is exponential backoff with full jitter: each pause is random, up to a limit
// that doubles.
type Backoff struct{ first, limit, max time.Duration }

// NewBackoff returns a Backoff whose limit grows from first to max.
func NewBackoff(first, max time.Duration) Backoff { return Backoff{first, first, max} }

// Reset returns to the first limit.
func (b *Backoff) Reset() { b.limit = b.first }

// Failover keeps the next pause short, because a new leader is expected soon.
func (b *Backoff) Failover() { b.limit = min(b.limit, failoverPause) }

// Pause waits, and reports whether ctx is still active.
func (b *Backoff) Pause(ctx context.Context) bool {
	d := rand.N(b.limit) + 1
	b.limit = min(2*b.limit, b.max)
	return chans.Sleep(ctx, d)
}

// RepeatWait is how often a client repeats an unlimited wait for a lock or a message, to notice a dead path.
const RepeatWait = 10 * time.Second

// Expired reports whether a wait has lasted for its whole limit, apart from the drift of the server's clock.
// A server that is stopping replies earlier.
func Expired(began time.Time, limit time.Duration) bool { return time.Since(began) > limit-limit/100 }
