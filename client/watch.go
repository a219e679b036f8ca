package client

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"iter"
	"time"

	"weensydb/internal/clients/handshake"
	"weensydb/internal/clients/lowlevel"
	"weensydb/internal/wire"
)

// Position returns the position of the latest committed change. A read that begins afterwards
// reflects all changes up to it. To keep a copy of some keys, call Position, list them with All,
// and then Watch After that position.
func (cl *Client) Position(ctx context.Context) (uint64, error) {
	c := cl.newCall(wire.Position, wire.ReplyPosition)
	defer c.release()
	c.ours = true
	c.request = protocol.AppendPosition(c.request)
	if err := cl.ask(ctx, "Position", c); err != nil {
		return 0, err
	}
	cl.origins.add(c.answers[0].id, wire.FormatIdentity(c.reached))
	return c.answers[0].id, nil
}

// Watch yields the committed changes to the keys that begin with prefix, in order. The first Event
// has no changes and gives the starting position. Expiry causes no Event.
//
// A watch has its own connection. If that breaks or times out, if the server restarts or the leader
// changes, or if the server disconnects a slow reader, the watch resumes automatically without a
// gap or a duplicate. It retries indefinitely; Config.Timeout limits only the start.
//
// A watch never resumes in another database, but ends with ErrOtherDatabase. The same check applies
// to a start After a position that this Client recently returned; for others, use WithIdentity.
//
// The sequence ends only with an error: ErrCompacted, ErrNoLog, ErrDenied, ErrAuth, ErrKey,
// ErrClosed, the context's error, or an error for an invalid reply.
func (cl *Client) Watch(ctx context.Context, prefix string, options ...WatchOption) iter.Seq2[Event, error] {
	return func(yield func(Event, error) bool) {
		w := watcher{WatchSettings: lowlevel.Apply(options), client: cl, prefix: prefix, yield: yield}
		if w.Resume && w.Identity == "" {
			w.Identity = cl.origins.of(w.After)
		}
		err := w.run(ctx)
		if w.started && (!errors.Is(err, ErrOtherDatabase) || cl.origins.of(w.After) == "") {
			cl.origins.add(w.After, w.Identity)
		}
		if err != nil {
			yield(Event{}, &OpError{"Watch", prefix, err})
		}
	}
}

// watchSilence is the minimum time without a line after which a watch reconnects. The server
// reports progress about every five seconds. Tests shorten it.
var watchSilence = 15 * time.Second

// A watcher is one run of Watch. Once it has started, After is the position of the last Event.
type watcher struct {
	lowlevel.WatchSettings
	client  *Client
	prefix  string
	yield   func(Event, error) bool
	started bool // the first Event was yielded
}

// run follows the changes over one connection after another. It returns nil if the loop was left.
func (w *watcher) run(caller context.Context) error {
	cl := w.client
	var keys []string
	if w.Exact || w.prefix != "" {
		keys = []string{w.prefix}
	}
	if err := cl.check(caller, keys); err != nil {
		return err
	}
	ctx, cancel := context.WithCancel(caller)
	defer cancel()
	defer context.AfterFunc(cl.life, cancel)()
	began := time.Now()
	for retry := handshake.NewBackoff(firstPause, maxPause); ; {
		attempt, from := time.Now(), w.After
		err := w.follow(ctx)
		if err == nil {
			return nil
		}
		if ended := cl.check(caller, nil); ended != nil {
			return ended
		}
		failover := errors.Is(err, handshake.ErrDeposed) || cl.isFailover(err)
		switch {
		case isRejected(err), errors.Is(err, ErrCompacted), errors.Is(err, ErrNoLog),
			errors.Is(err, wire.ErrReply), errors.Is(err, wire.ErrReplyLength):
			return err
		case w.started:
		case !failover && !isTrouble(err) && !isUnavailable(err):
			return err
		case time.Since(began) >= cl.config.Timeout:
			return fmt.Errorf("%w: %w", context.DeadlineExceeded, err)
		}
		if w.After != from || time.Since(attempt) > maxPause {
			retry.Reset()
		} else if failover {
			retry.Failover()
		}
		retry.Pause(ctx)
	}
}

// follow yields the events of one connection. It returns nil if the loop was left.
func (w *watcher) follow(ctx context.Context) error {
	n, err := w.client.connect(ctx, watchRoom)
	if err != nil {
		return err
	}
	socket := n.socket()
	n.freePort() // a reset also tells the server at once that nobody reads any more
	defer n.Close()
	defer socket.Close() // first: closing TLS may block
	defer context.AfterFunc(ctx, func() { socket.Close() })()
	n.Link.Release() // the Tracker would close the socket, and discard the events that the caller has not taken yet
	defer context.AfterFunc(n.Link.Replaced, func() { stopReceiving(socket) })()
	identity := wire.FormatIdentity(n.database) // empty for memcached
	if w.Identity = cmp.Or(w.Identity, identity); identity != "" && identity != w.Identity {
		return ErrOtherDatabase
	}
	var after *uint64
	if w.Resume {
		after = &w.After
	}
	position, err := n.openWatch(protocol.AppendWatch(nil, w.prefix, w.Exact, after))
	switch {
	case err != nil:
		return err
	case w.Resume && position != w.After:
		return wire.ErrReply
	case !w.started:
		w.started, w.Resume, w.After = true, true, position
		if !w.yield(Event{Position: position}, nil) {
			return nil
		}
	}
	n.Timeout = max(n.Timeout, watchSilence)
	for {
		event, err := n.nextEvent(w.After)
		if err != nil {
			return err
		}
		if err := w.client.check(ctx, nil); err != nil {
			return err
		}
		if w.After = event.Position; !w.yield(event, nil) {
			return nil
		}
	}
}
