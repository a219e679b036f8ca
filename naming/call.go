package naming

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptrace"
	"sync"
	"sync/atomic"

	"weensydb/client"
)

// A call is one request with its attempts.
type call struct {
	req        *http.Request
	idempotent bool
	body       *requestBody // nil if there is none

	connected atomic.Bool // the current attempt has a connection, and so may have been sent
	sent      bool        // some attempt may have been
	tried     []string    // addresses
	err       error       // of the last attempt
}

func newCall(req *http.Request, idempotent bool) *call {
	c := &call{req: req, idempotent: idempotent}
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
	ctx := c.req.Context()
	for v := s.acquire(c.tried, sticky); v != nil; v = s.acquire(c.tried, sticky) {
		if resp, c.err = c.try(v); c.err == nil {
			if resp.StatusCode == http.StatusSwitchingProtocols { // the body must remain writable
				s.release(v, false)
			} else {
				resp.Body = &responseBody{ReadCloser: resp.Body, ctx: ctx, service: s, server: v}
			}
			return resp, true
		}
		s.release(v, !errors.Is(ctx.Err(), context.Canceled))
		if c.sent = c.sent || c.connected.Load(); c.sent {
			c.err = fmt.Errorf("%w: %w", client.ErrUnknownOutcome, c.err)
		}
		c.tried, c.err = append(c.tried, v.addr), fmt.Errorf("endpoint %s: %w", v.addr, c.err)
		if ctx.Err() != nil || c.sent && !c.idempotent || !c.rewind() {
			return nil, true
		}
	}
	return nil, false
}

// try makes one attempt. Within it, net/http takes another connection only if it has sent nothing,
// or if the request is idempotent.
func (c *call) try(v *server) (*http.Response, error) {
	c.connected.Store(false)
	req := c.req.WithContext(httptrace.WithClientTrace(c.req.Context(), &httptrace.ClientTrace{
		GetConn: func(string) { c.connected.Store(c.connected.Load() && isIdempotent(c.req)) },
		GotConn: func(httptrace.GotConnInfo) { c.connected.Store(true) },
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
	closing   sync.Once
}

func (b *requestBody) Read(p []byte) (int, error) {
	b.used.Store(true)
	return b.ReadCloser.Read(p)
}

func (b *requestBody) Close() error {
	if b.connected.Load() || b.used.Load() {
		return b.close()
	}
	return nil
}

func (b *requestBody) close() (err error) {
	b.used.Store(true)
	b.closing.Do(func() { err = b.ReadCloser.Close() })
	return err
}

// A responseBody releases its server when it ends.
type responseBody struct {
	io.ReadCloser
	ctx      context.Context
	service  *service
	server   *server
	released sync.Once
}

func (b *responseBody) Read(p []byte) (int, error) {
	n, err := b.ReadCloser.Read(p)
	if err != nil {
		b.release(err != io.EOF && b.ctx.Err() == nil)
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
