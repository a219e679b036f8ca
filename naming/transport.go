package naming

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"sync"
	"time"

	"weensydb/client"
	"weensydb/internal/clients/registry"
)

// ErrNoEndpoints means that no server is registered under a name. The request was not sent.
var ErrNoEndpoints = errors.New("no endpoint is registered")

// Transport is an http.RoundTripper that takes the host of a URL as the name of a service, and
// sends the request to one of its endpoints. It is safe for concurrent use; do not change its
// fields after the first request.
//
// It prefers the least loaded endpoint, counting the reported load and its own requests in
// progress, and chooses at random among those within a quarter of the lowest. It watches each name
// that it has resolved, and keeps the last endpoints while the database is unavailable.
//
// An endpoint is avoided for five seconds if it fails, or if a request times out after waiting at
// least half of its time for that endpoint's header or body. After a failure, the request goes to
// another one if it certainly was not sent, or if it is idempotent. If a failed request may have
// been executed, its error wraps client.ErrUnknownOutcome. A response is never a failure, whatever
// its status.
type Transport struct {
	DB DB

	// PerRequest chooses an endpoint for each request. By default the Transport stays with one
	// endpoint of each service until that fails or leaves.
	PerRequest bool

	// Idempotent reports whether a request may be executed twice. As in net/http, so may every GET,
	// HEAD, OPTIONS and TRACE, and every request with an Idempotency-Key header. A request with a
	// body also needs GetBody to be sent twice.
	Idempotent func(*http.Request) bool

	// Base is cloned for each endpoint, and so configures TLS, HTTP/2 and timeouts. Its Proxy, Dial
	// and DialTLS are not used. With https, a server's certificate must be valid for the name of the service, unless
	// TLSClientConfig.ServerName is set. The default gives up connecting after three seconds.
	Base *http.Transport

	mu       sync.Mutex
	services map[string]*service
	closed   bool
	watchers sync.WaitGroup
}

// refreshTimeout limits the search for new endpoints after all known ones have failed.
const refreshTimeout = time.Second

// RoundTrip implements http.RoundTripper.
func (t *Transport) RoundTrip(req *http.Request) (*http.Response, error) {
	c := newCall(req, isIdempotent(req) || t.Idempotent != nil && t.Idempotent(req))
	resp, err := t.send(c)
	if err != nil {
		c.closeBody()
		return nil, &serviceError{req.URL.Host, err}
	}
	return resp, nil
}

func (t *Transport) send(c *call) (*http.Response, error) {
	ctx, name := c.req.Context(), c.req.URL.Host
	s, err := t.service(ctx, name)
	if err != nil {
		return nil, err
	}
	if resp, done := c.tryAll(s, !t.PerRequest); done {
		return resp, c.err
	}

	// The watcher may not have seen a server that has just registered. The result serves only this
	// request, because it could overwrite a newer one of the watcher.
	ctx, cancel := context.WithTimeout(ctx, refreshTimeout)
	defer cancel()
	endpoints, err := registry.Resolve(ctx, t.DB, name)
	fresh := &service{base: t.Base}
	fresh.update(endpoints)
	defer fresh.update(nil)
	if resp, done := c.tryAll(fresh, false); done {
		return resp, c.err
	}
	return nil, cmp.Or(c.err, err, ErrNoEndpoints)
}

// service returns the state of a name. Only a name that has had an endpoint gets any, so that
// arbitrary URLs cannot fill the memory.
func (t *Transport) service(ctx context.Context, name string) (*service, error) {
	t.mu.Lock()
	s, closed := t.services[name], t.closed
	t.mu.Unlock()
	switch {
	case closed:
		return nil, client.ErrClosed
	case s != nil:
		return s, nil
	case t.DB == nil:
		return nil, errors.New("the DB of the naming.Transport is not set")
	}
	endpoints, err := registry.Resolve(ctx, t.DB, name)
	if len(endpoints) == 0 {
		return nil, cmp.Or(err, ErrNoEndpoints)
	}

	t.mu.Lock()
	defer t.mu.Unlock()
	if t.closed {
		return nil, client.ErrClosed
	}
	if t.services == nil {
		t.services = map[string]*service{}
	}
	if t.services[name] == nil {
		ctx, stop := context.WithCancel(context.Background())
		s := &service{base: t.Base, stop: stop}
		s.update(endpoints)
		t.services[name] = s
		t.watchers.Go(func() { t.watch(ctx, s, name) })
	}
	return t.services[name], nil
}

// watch keeps the endpoints of a service current until ctx ends or the database is closed.
func (t *Transport) watch(ctx context.Context, s *service, name string) {
	for endpoints, err := range registry.Watch(ctx, t.DB, name) {
		switch {
		case err == nil, errors.Is(err, client.ErrDenied):
			s.update(endpoints)
		case errors.Is(err, client.ErrClosed):
			return
		}
	}
}

// CloseIdleConnections closes the connections that no request is using.
func (t *Transport) CloseIdleConnections() {
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, s := range t.services {
		s.closeIdle()
	}
}

// Close ends the Transport's watches and closes its connections as they become idle. Later requests
// fail with client.ErrClosed. It does not close the database, and always returns nil.
func (t *Transport) Close() error {
	t.mu.Lock()
	services := t.services
	t.services, t.closed = nil, true
	t.mu.Unlock()
	for _, s := range services {
		s.stop()
	}
	t.watchers.Wait()
	for _, s := range services {
		s.update(nil)
	}
	return nil
}

// A serviceError names the service of a failed request.
type serviceError struct {
	name string
	err  error
}

func (e *serviceError) Error() string { return fmt.Sprintf("service %.120q: %v", e.name, e.err) }
func (e *serviceError) Unwrap() error { return e.err }

// Timeout serves url.Error, which does not unwrap.
func (e *serviceError) Timeout() bool {
	cause, ok := errors.AsType[net.Error](e.err)
	return ok && cause.Timeout()
}
