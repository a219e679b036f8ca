package client

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"weensydb/internal/clients/handshake"
	"weensydb/internal/clients/textconn"
)

// isRejected reports whether err is a failed login, a rejected certificate, a missing
// permission or a server that is too old. Repeating the request would not help.
func isRejected(err error) bool {
	_, incompatible := errors.AsType[incompatibleError](err)
	return incompatible || errors.Is(err, textconn.ErrOldServer) || errors.Is(err, ErrAuth) || errors.Is(err, ErrDenied)
}

// An incompatibleError is a server or proxy without the meta protocol.
type incompatibleError struct{ error }

func (e incompatibleError) Unwrap() error { return e.error }

var errProxy = errors.New("the server closes the connection at a meta command, as twemproxy (nutcracker) does: " +
	"this client requires the meta protocol, so list the servers behind the proxy in OpenFleet")

// diagnose returns an incompatibleError if that is why a connection has failed with err, and otherwise err.
func (c *Config) diagnose(ctx context.Context, err error) error {
	if errors.Is(err, errOld) {
		return incompatibleError{err}
	}
	if handshake.Closed(err) {
		for _, addr := range handshake.Split(c.Addr) {
			if c.handshake().IsClassicProxy(ctx, addr) {
				return incompatibleError{fmt.Errorf("%s: %w", addr, errProxy)}
			}
		}
	}
	return err
}

// liveConns counts the shared connections that work.
type liveConns struct {
	mu      sync.Mutex // guards the rest
	n       int
	changed chan struct{} // closed by the next add
}

func (l *liveConns) add(delta int) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.n += delta; l.changed != nil {
		close(l.changed)
		l.changed = nil
	}
}

func (l *liveConns) watch() (n int, changed <-chan struct{}) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.changed == nil {
		l.changed = make(chan struct{})
	}
	return l.n, l.changed
}

// whileRejected stands in for a connection that was rejected for this reason, and returns when
// another attempt is due: when some connection has succeeded since, or when an operation needs
// one and the rejection is older than maxPause. Until then, operations go to the connections
// that still work; if there is none, they fail at once.
func (cl *Client) whileRejected(reason error) {
	rejected := time.Now()
	for before, _ := cl.live.watch(); ; {
		live, changed := cl.live.watch()
		if live > before {
			return
		}
		calls := cl.calls
		if before = live; live > 0 {
			calls = nil
		}
		select {
		case <-cl.life.Done():
			return
		case <-changed:
		case c := <-calls:
			due := time.Since(rejected) > maxPause
			switch live, _ := cl.live.watch(); {
			case !c.take():
			case due || live > 0:
				c.fail(reason, true) // the caller queues it again
			default:
				c.refuse(reason)
			}
			if due {
				return
			}
		}
	}
}
