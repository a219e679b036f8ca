package client

import (
	"cmp"
	"errors"
	"fmt"
	"sync"
	"time"

	"weensydb/internal/handshake"
	"weensydb/internal/ketama"
)

// A Fleet distributes keys over independent caches, which may be WeensyDB or memcached 1.6 servers.
// It places keys as libmemcached's weighted ketama does. It is safe for concurrent use.
//
// A server is down from when it refuses connections or is silent for Config.Timeout until it answers a
// background probe. Meanwhile, reads of its keys miss and writes fail with [ErrServerDown], both
// without waiting. Keys never move to another server.
type Fleet struct {
	ring    *ketama.Ring
	servers []*Client // in the order of Config.Addr; they have no Hook
	hook    Hook
}

var _ Cache = (*Fleet)(nil)

// defaultFleetTimeout is short because a miss is better than a long wait.
const defaultFleetTimeout = time.Second

// OpenFleet connects to the servers in c.Addr, which are separated by commas. weights has a positive
// number for each, or is empty for equal shares. The other fields of c apply to every server, except
// that Timeout defaults to 1 s and ExactlyOnce is not supported.
//
// OpenFleet succeeds even if servers are down: use [Fleet.Ping] to require them. It returns ErrAuth
// if a login or a certificate is rejected.
func OpenFleet(c Config, weights ...int) (*Fleet, error) {
	if err := c.Validate(); err != nil {
		return nil, err
	}
	if c.ExactlyOnce {
		return nil, errors.New("a fleet does not support Config.ExactlyOnce")
	}
	addrs := handshake.Split(c.Addr)
	ring, err := ketama.New(addrs, weights)
	if err != nil {
		return nil, err
	}
	f := &Fleet{ring: ring, hook: c.Hook}
	c.Timeout, c.Hook = cmp.Or(c.Timeout, defaultFleetTimeout), nil
	for _, c.Addr = range addrs {
		f.servers = append(f.servers, newClient(c.withDefaults()))
	}
	if err := f.each(func(_ int, cl *Client) error { return cl.joinFleet() }); err != nil {
		f.Close()
		return nil, err
	}
	return f, nil
}

// joinFleet starts a new Client with a breaker. It fails only if waiting for the server cannot help.
func (cl *Client) joinFleet() error {
	cl.breaker = &breaker{addr: cl.config.Addr, tripped: make(chan struct{}, 1)}
	first, err := cl.connect(cl.life, inputRoom)
	if isRejected(err) || errors.Is(err, errOld) {
		return err
	} else if err != nil {
		cl.breaker.trip(err)
	}
	cl.startPool(first)
	cl.lanes.Go(cl.probeWhileDown)
	return nil
}

// Close closes the connections to all servers, as [Client.Close] does.
func (f *Fleet) Close() error {
	return f.each(func(_ int, cl *Client) error { return cl.Close() })
}

// Server returns the address of the server that key belongs to.
func (f *Fleet) Server(key string) string { return f.clientOf(key).config.Addr }

func (f *Fleet) clientOf(key string) *Client { return f.servers[f.ring.Server(key)] }

// each calls do for all servers in parallel, and joins the errors.
func (f *Fleet) each(do func(server int, cl *Client) error) error {
	errs := make([]error, len(f.servers))
	var running sync.WaitGroup
	for i, cl := range f.servers {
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
