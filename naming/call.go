package naming

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptrace"
	"sync"
	"sync/atomic"
	"time"

	"weensydb/client"
	"weensydb/internal/base/chans"
)

// A call is one request with its attempts.
type call struct {
	req        *http.Request
	idempotent bool
	body       *requestBody // nil if there is none
	began      time.Time

	dialed    atomic.Bool // the current attempt has asked for a connection, so the request is valid
	connected atomic.Bool // the current attempt has a connection, and so may have been sent
	sent      bool        // some attempt may have been
	tried     []string    // addresses
	err       error       // of the last attempt
}

func newCall(req *http.Request, idempotent bool) *call {
	c := &call{req: req, idempotent: idempotent, began: time.Now()}
	if req.Body != nil && req.Body != http.NoBody {
		c.body = &requestBody{ReadCloser: req.Body, connected: &c.connected}
	}
	return c
}

// isIdempotent is the rule of net/http.
func isIdempotent(req *http.Request) bool {
	switch req.Method {
	case "", http.MethodGet, http.MethodHead, http.MethodOptions, http.MethodTrace:
		return true
	}
	_, key := req.Header["Idempotency-Key"]
	_, oldKey := req.Header["X-Idempotency-Key"]
	return key || oldKey
}

// tryAll sends the request to one server after another. Unless done, it may be sent to further ones.
func (c *call) tryAll(s *service, sticky bool) (resp *http.Response, done bool) {
	for v := s.acquire(c.tried, sticky); v != nil; v = s.acquire(c.tried, sticky) {
		began := time.Now()
		if resp, c.err = c.try(v); c.err == nil {
			if resp.StatusCode == http.StatusSwitchingProtocols { // the body must remain writable
				s.release(v, false)
			} else {
				resp.Body = &responseBody{ReadCloser: resp.Body, call: c, service: s, server: v, header: time.Since(began)}
			}
			return resp, true
		}
		invalid := !c.dialed.Load() || c.body != nil && c.body.failed.Load()
		s.release(v, !invalid && c.blames(time.Since(began)))
		if c.sent = c.sent || c.connected.Load(); c.sent {
			c.err = fmt.Errorf("%w: %w", client.ErrUnknownOutcome, c.err)
		}
		c.tried, c.err = append(c.tried, v.addr), fmt.Errorf("endpoint %s: %w", v.addr, c.err)
		if invalid || c.timedOut() || c.canceled() || c.sent && !c.idempotent || !c.rewind() {
			return nil, true
		}
	}
	return nil, false
}

// timedOut reads the clock, because http.Client.Timeout can end a request before its context ends.
func (c *call) timedOut() bool {
	deadline, ok := c.req.Context().Deadline()
	return ok && !time.Now().Before(deadline)
}

func (c *call) canceled() bool {
	//lint:ignore SA1019 net/http still obeys it
	return chans.IsClosed(c.req.Cancel) || c.req.Context().Err() != nil
}

// blames reports whether a failure counts against an endpoint that the call has waited for so long.
// A timeout does only if that was at least half of the call's time: otherwise an earlier endpoint
// or the caller has used it up.
func (c *call) blames(waited time.Duration) bool {
	if deadline, _ := c.req.Context().Deadline(); c.timedOut() {
		return deadline.After(c.began) && 2*waited >= time.Since(c.began)
	}
	return !c.canceled()
}

// try makes one attempt. Within it, net/http takes another connection only if it has sent nothing,
// or if the request is idempotent.
func (c *call) try(v *server) (*http.Response, error) {
	c.dialed.Store(false)
	c.connected.Store(false)
	req := c.req.WithContext(httptrace.WithClientTrace(c.req.Context(), &httptrace.ClientTrace{
		GetConn: func(string) {
			c.dialed.Store(true)
			c.connected.Store(c.connected.Load() && isIdempotent(c.req))
		},
		GotConn: func(httptrace.GotConnInfo) {
			c.dialed.Store(true)
			c.connected.Store(true)
		},
	}))
	if c.body != nil {
		req.Body = c.body
	}
	return v.transport.RoundTrip(req)
}

// rewind prepares the body for another attempt, and reports whether that is possible.
func (c *call) rewind() bool {
	if c.body == nil || !c.sent && !c.body.used.Load() {
		return true
	}
	if c.req.GetBody == nil {
		return false
	}
	body, err := c.req.GetBody()
	if err != nil {
		return false
	}
	c.closeBody()
	c.body = &requestBody{ReadCloser: body, connected: &c.connected}
	return true
}

func (c *call) closeBody() {
	if c.body != nil {
		c.body.close()
	}
}

// A requestBody stays open when an attempt fails to connect, so that the next attempt can send it.
type requestBody struct {
	io.ReadCloser
	connected *atomic.Bool
	used      atomic.Bool
	failed    atomic.Bool // the caller's reader has returned an error
	closed    atomic.Bool
	closing   sync.Once
}

func (b *requestBody) Read(p []byte) (int, error) {
	b.used.Store(true)
	n, err := b.ReadCloser.Read(p)
	if err != nil && err != io.EOF && !b.closed.Load() {
		b.failed.Store(true)
	}
	return n, err
}

func (b *requestBody) Close() error {
	if b.connected.Load() || b.used.Load() {
		return b.close()
	}
	return nil
}

func (b *requestBody) close() (err error) {
	b.used.Store(true)
	b.closed.Store(true)
	b.closing.Do(func() { err = b.ReadCloser.Close() })
	return err
}

// A responseBody releases its server when it ends.
type responseBody struct {
	io.ReadCloser
	call     *call
	header   time.Duration // how long the endpoint took for it
	service  *service
	server   *server
	released sync.Once
}

func (b *responseBody) Read(p []byte) (int, error) {
	began := time.Now()
	n, err := b.ReadCloser.Read(p)
	if err != nil {
		b.release(err != io.EOF && b.call.blames(b.header+time.Since(began)))
	}
	return n, err
}

func (b *responseBody) Close() error {
	b.release(false) // first, because Close fails a Read that is in progress
	return b.ReadCloser.Close()
}

func (b *responseBody) release(failed bool) {
	b.released.Do(func() { b.service.release(b.server, failed) })
}
