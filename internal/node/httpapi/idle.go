package httpapi

import (
	"net"
	"net/http"
	"sync"
	"time"
)

// An idleTimer ends a connection that has had no request for a timeout. It replaces
// http.Server.IdleTimeout, whose timer keeps an HTTP/2 connection that was closed with open streams
// in memory, with their input, until it fires.
type idleTimer struct {
	mu    sync.Mutex
	since time.Time   // zero while there is a request
	timer *time.Timer // nil when stopped
}

func (t *idleTimer) start(timeout time.Duration, expire func()) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.timer = time.AfterFunc(timeout, func() {
		t.mu.Lock()
		defer t.mu.Unlock()
		switch left := timeout - time.Since(t.since); {
		case t.timer == nil:
		case t.since.IsZero():
			t.timer.Reset(timeout)
		case left > 0:
			t.timer.Reset(left)
		default:
			expire()
		}
	})
}

func (t *idleTimer) stop() {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.timer.Stop()
	t.timer = nil
}

// followState is http.Server.ConnState.
func followState(nc net.Conn, state http.ConnState) {
	t := &nc.(*conn).idle
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.since = (time.Time{}); state == http.StateIdle {
		t.since = time.Now()
	}
}

// expire closes an idle connection, after a GOAWAY in HTTP/2.
func (c *conn) expire() {
	if c.place.Active() {
		c.server.gate().Timeouts.Add(1)
	}
	if f := c.frames.Load(); f != nil {
		f.leaving.Store(true)
		c.Conn.SetReadDeadline(time.Unix(1, 0))
	} else {
		go c.Close()
	}
}
