package naming

import (
	"context"
	"math/rand/v2"
	"net"
	"net/http"
	"slices"
	"strings"
	"sync"
	"time"

	"weensydb/internal/clients/registry"
)

const (
	avoidFor    = 5 * time.Second // an endpoint that has failed
	dialTimeout = 3 * time.Second
	idleTimeout = 90 * time.Second
	idleConns   = 32 // for each endpoint
)

// A service is what a Transport knows about one name.
type service struct {
	base *http.Transport
	stop context.CancelFunc // its watcher

	mu      sync.Mutex // also guards the servers' fields
	servers []*server
	bound   *server
}

// A server is an endpoint with its connections.
type server struct {
	addr      string
	transport *http.Transport

	load   uint32
	active int       // requests of this Transport in progress
	failed time.Time // the last time
	gone   bool      // it is no longer registered
}

// update replaces the endpoints. Requests in progress continue.
func (s *service) update(endpoints []registry.Endpoint) {
	s.mu.Lock()
	defer s.mu.Unlock()
	old := map[string]*server{}
	for _, v := range s.servers {
		old[v.addr] = v
	}
	s.servers = nil
	for _, e := range endpoints {
		v := old[e.Addr]
		if delete(old, e.Addr); v == nil {
			v = &server{addr: e.Addr, transport: transportTo(e.Addr, s.base)}
		}
		v.load = e.Load
		s.servers = append(s.servers, v)
	}
	for _, v := range old {
		v.gone = true
		v.transport.CloseIdleConnections()
	}
}

func (s *service) closeIdle() {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, v := range s.servers {
		v.transport.CloseIdleConnections()
	}
}

// acquire returns the server for a request, or nil if all have been tried. Call release afterwards.
func (s *service) acquire(tried []string, sticky bool) *server {
	s.mu.Lock()
	defer s.mu.Unlock()
	v := s.bound
	if v == nil || v.gone || slices.Contains(tried, v.addr) {
		untried := slices.DeleteFunc(slices.Clone(s.servers), func(v *server) bool { return slices.Contains(tried, v.addr) })
		if len(untried) == 0 {
			return nil
		}
		v = choose(untried)
	}
	if sticky {
		s.bound = v
	}
	v.active++
	return v
}

// choose returns a lightly loaded server that has not failed lately, or else the one whose failure is
// the oldest. The random choice keeps clients that see the same loads from all taking one server.
func choose(servers []*server) *server {
	healthy := slices.DeleteFunc(slices.Clone(servers), func(v *server) bool { return time.Since(v.failed) < avoidFor })
	if len(healthy) == 0 {
		return slices.MinFunc(servers, func(a, b *server) int { return a.failed.Compare(b.failed) })
	}
	lowest := healthy[0].cost()
	for _, v := range healthy {
		lowest = min(lowest, v.cost())
	}
	light := slices.DeleteFunc(healthy, func(v *server) bool { return v.cost() > lowest+lowest/4 })
	return light[rand.N(len(light))]
}

func (v *server) cost() int64 { return int64(v.load) + int64(v.active) }

// release ends a request.
func (s *service) release(v *server, failed bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	v.active--
	if failed {
		v.failed = time.Now()
		if s.bound == v {
			s.bound = nil
		}
	}
	if v.gone && v.active == 0 {
		v.transport.CloseIdleConnections()
	}
}

type dialFunc = func(ctx context.Context, network, addr string) (net.Conn, error)

// transportTo returns a transport that connects to addr, whatever the URL. The name of the service
// therefore stays in the Host header, and is what TLS verifies.
func transportTo(addr string, base *http.Transport) *http.Transport {
	t := &http.Transport{ForceAttemptHTTP2: true, TLSHandshakeTimeout: dialTimeout, IdleConnTimeout: idleTimeout, MaxIdleConnsPerHost: idleConns}
	if base != nil {
		t = base.Clone()
		// Setting a dialer would otherwise turn off the HTTP/2 that the base enables by default.
		t.ForceAttemptHTTP2 = t.ForceAttemptHTTP2 || t.TLSClientConfig != nil && slices.Contains(t.TLSClientConfig.NextProtos, "h2")
	}
	network := "tcp"
	if path, ok := strings.CutPrefix(addr, "unix:"); ok {
		network, addr = "unix", path
	}
	redirect := func(dial dialFunc) dialFunc {
		return func(ctx context.Context, _, _ string) (net.Conn, error) { return dial(ctx, network, addr) }
	}
	if t.DialContext == nil {
		t.DialContext = (&net.Dialer{Timeout: dialTimeout}).DialContext
	}
	t.Proxy, t.DialContext = nil, redirect(t.DialContext)
	//lint:ignore SA1019 the deprecated hook would connect to the name instead of the endpoint
	t.DialTLS = nil
	if t.DialTLSContext != nil {
		t.DialTLSContext = redirect(t.DialTLSContext)
	}
	return t
}
