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

// A StartFunc logs in and greets a node. It returns the node's identity, or nil if the caller never has two connections.
type StartFunc func(socket net.Conn, addr string) (*Identity, error)

// Connect dials the chosen node and calls start. It does so again if that reaches another database than the earlier
// connections, until the address counts as moved. The socket is closed when its node is given up. After an error,
// Link.Node is nil if none was chosen.
func (t *Tracker) Connect(ctx context.Context, start StartFunc) (Link, error) {
	for {
		node, err := t.Choose(ctx)
		if err != nil {
			return Link{}, err
		}
		socket, id, err := t.open(ctx, node, start)
		if err != nil && !t.IsList() && node.Replaced.Err() != nil { // the caller has no other reason to try again
			continue
		}
		if err != nil {
			return Link{Node: node}, err
		}
		life, moved := node.Dead, false
		if id != nil {
			life, moved = t.known.admit(*id, socket.RemoteAddr().String(), t.IsList())
		}
		if life != nil {
			if !t.IsList() {
				node = t.only(life)
			}
			return Link{node, t.IsList(), context.AfterFunc(node.Dead, func() { socket.Close() })}, nil
		}
		if t.known.isConfirmed() {
			time.AfterFunc(confirmedFor, func() { socket.Close() }) // so that a balancer prefers another server meanwhile
			return Link{Node: node}, ErrStranger
		}
		socket.Close()
		if moved { // the other addresses may still lead to the database
			node.replace()
			return Link{Node: node}, ErrNoLeader
		}
	}
}

// open dials a node and calls start.
func (t *Tracker) open(ctx context.Context, node *Node, start StartFunc) (net.Conn, *Identity, error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	defer context.AfterFunc(node.Replaced, cancel)()
	dialing, stop := context.WithTimeout(ctx, t.timeout)
	defer stop()
	socket, err := t.options.Dial(dialing, t.known.route(node.Addr))
	if err != nil {
		if ctx.Err() != context.Canceled {
			t.known.interrupt()
		}
		return nil, nil, err
	}
	defer context.AfterFunc(ctx, func() { socket.Close() })()
	id, err := start(socket, node.Addr)
	if err != nil {
		socket.Close()
	}
	return socket, id, err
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
