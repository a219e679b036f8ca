package client

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"weensydb/internal/clients/handshake"
	"weensydb/internal/clients/ketama"
	"weensydb/internal/clients/recache"
)

// A Fleet distributes keys over independent caches, which may be WeensyDB or memcached 1.6 servers.
// It places keys as libmemcached's weighted ketama does. It is safe for concurrent use.
//
// A server is down from when it refuses connections or is silent for Config.Timeout until it answers a
// background probe. Meanwhile, reads of its keys miss and writes fail with [ErrServerDown], both
// without waiting. Keys move to another server only when the members change: see [Fleet.SetServers].
type Fleet struct {
	config   *Config // for the servers, so it has no Hook
	hook     Hook
	resolver resolver

	life      context.Context // ends with Close
	end       context.CancelFunc
	running   sync.WaitGroup // retire, for each removed server
	releases  recache.Background
	members   atomic.Pointer[membership]
	following sync.Once     // starts follow
	changing  chan struct{} // a lock that orders changes of members and Close
}

// A membership is the servers of a Fleet at one time. It is immutable.
type membership struct {
	entries []fleetEntry
	ring    *ketama.Ring
	servers []*Client
}

var _ Cache = (*Fleet)(nil)

// defaultFleetTimeout is short because a miss is better than a long wait.
const defaultFleetTimeout = time.Second

// OpenFleet connects to the servers in c.Addr, which are separated by commas. weights has a positive
// number for each, or is empty for equal shares. The other fields of c apply to every server, except
// that Timeout defaults to 1 s and ExactlyOnce is not supported.
//
// An address "dns+NAME:PORT" stands for all IPv4 addresses of NAME, or else its IPv6 addresses, each with
// that weight. TLS verifies NAME. The fleet looks it up every 5 s, and reports each result to c.Hook as
// the operation Resolve. A failed or empty answer changes nothing. Before the first answer, NAME is
// a server that is down. IPv6 addresses replace IPv4 addresses only after a minute without any.
//
// OpenFleet succeeds even if servers are down: use [Fleet.Ping] to require them. It returns ErrAuth
// if a login or a certificate is rejected, and fails if a server or proxy lacks the meta protocol.
// A server that does either later causes errors, not misses.
func OpenFleet(c Config, weights ...int) (*Fleet, error) {
	return openFleet(c, weights, resolver{confirming(net.DefaultResolver), resolveEvery})
}

func openFleet(c Config, weights []int, r resolver) (*Fleet, error) {
	if err := c.Validate(); err != nil {
		return nil, err
	}
	if c.ExactlyOnce {
		return nil, errors.New("a fleet does not support Config.ExactlyOnce")
	}
	f := &Fleet{config: &c, hook: c.Hook, resolver: r, changing: make(chan struct{}, 1)}
	f.life, f.end = context.WithCancel(context.Background())
	f.members.Store(new(membership))
	c.Timeout, c.Hook = cmp.Or(c.Timeout, defaultFleetTimeout), nil
	if err := f.SetServers(context.Background(), handshake.Split(c.Addr), weights...); err != nil {
		f.Close()
		return nil, err
	}
	return f, nil
}

// Close closes the connections to all servers, as [Client.Close] does.
func (f *Fleet) Close() error {
	f.releases.Close()
	f.end()
	f.changing <- struct{}{} // waits for a change in progress; later ones fail
	m := f.members.Load()
	<-f.changing
	defer f.running.Wait()
	return each(m.servers, func(_ int, cl *Client) error { return cl.Close() })
}

// Server returns the address of the server that key belongs to.
func (f *Fleet) Server(key string) string { return f.clientOf(key).config.Addr }

// Servers returns the addresses of the current members, including those that are down.
func (f *Fleet) Servers() []string {
	var addrs []string
	for _, cl := range f.members.Load().servers {
		addrs = append(addrs, cl.config.Addr)
	}
	return addrs
}

func (f *Fleet) clientOf(key string) *Client {
	m := f.members.Load()
	return m.servers[m.ring.Server(key)]
}

// each calls do for all servers in parallel, and joins the errors.
func each(servers []*Client, do func(server int, cl *Client) error) error {
	errs := make([]error, len(servers))
	var running sync.WaitGroup
	for i, cl := range servers {
		running.Go(func() { errs[i] = do(i, cl) })
	}
	running.Wait()
	return errors.Join(errs...)
}

// missIfDown makes an ErrServerDown match ErrNotFound too.
func missIfDown[T any](result T, err error) (T, error) {
	if failed, ok := err.(*OpError); ok && errors.Is(err, ErrServerDown) {
		failed.Err = fmt.Errorf("%w: %w", ErrNotFound, failed.Err)
	}
	return result, err
}
