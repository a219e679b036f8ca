package client

import (
	"errors"
	"sync"
	"time"
)

// isRejected reports whether err is a failed login, a rejected certificate or a missing
// permission. Repeating the request would not help.
func isRejected(err error) bool { return errors.Is(err, ErrAuth) || errors.Is(err, ErrDenied) }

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
