//go:build linux

package main

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"weensydb/internal/base/chans"
)

// clientTimeout limits one attempt of an independent client, including its connect.
const clientTimeout = time.Second

// A dialer opens a connection to a node.
type dialer func(ctx context.Context, n *node) (connection, error)

// dialerOf returns the dialer of independent clients, which stay with their node: etcd's client with one
// endpoint, a rival's own protocol, or for WeensyDB the text protocol or gRPC.
func dialerOf(s system, rpc bool) dialer {
	return func(ctx context.Context, n *node) (connection, error) {
		switch s.(type) {
		case *etcdCluster, *rivalNode, *valkeyNode:
			return s.dial(ctx, n.client)
		}
		if rpc {
			return dialRPC(n.http)
		}
		return s.processes().dialText(ctx, n.client, &memcacheSyntax)
	}
}

// shareConnections returns a dialer that hands out a number of connections to one node, and never closes them.
func shareConnections(ctx context.Context, dial dialer, n *node, count int) (dialer, error) {
	conns := make([]connection, count)
	err := concurrently(count, func(i int) (err error) {
		conns[i], err = dial(ctx, n)
		return err
	})
	return func(context.Context, *node) (connection, error) { return sharedConnection{conns[rand.N(count)]}, nil }, err
}

type sharedConnection struct{ connection }

func (sharedConnection) Close() error { return nil }

// maxRequests limits the requests that a crowd has in progress. Further ones fail at once. Without a limit, the
// clients would run out of file descriptors and CPU time.
const maxRequests = 4000

// A crowd is any number of independent clients. Each has a connection to a random node, with one request
// at a time, and closes it after a timeout or an error.
type crowd struct {
	dial     dialer
	nodes    []*node
	data     dataSet
	attempts int          // per request
	requests atomic.Int32 // in progress

	mu   sync.Mutex // guards idle
	idle []*caller
}

// take returns the client that has been idle longest, or a new one.
func (c *crowd) take(ctx context.Context) (*caller, error) {
	c.mu.Lock()
	if len(c.idle) > 0 {
		defer c.mu.Unlock()
		first := c.idle[0]
		c.idle = c.idle[1:]
		return first, nil
	}
	c.mu.Unlock()
	conn, err := c.dial(ctx, c.nodes[rand.N(len(c.nodes))])
	if err != nil {
		return nil, err
	}
	return newCaller(0, conn, c.data), nil
}

// attempt performs op once.
func (c *crowd) attempt(ctx context.Context, op operation, timeout time.Duration) error {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	client, err := c.take(ctx)
	if err != nil {
		return err
	}
	keepOpen := context.AfterFunc(ctx, func() { client.conn.Close() })
	err = op(client, ctx)
	if !keepOpen() {
		return ctx.Err()
	}
	if err != nil {
		go client.conn.Close() // that of gRPC can take seconds
		return err
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.idle = append(c.idle, client)
	return nil
}

// request performs op until it succeeds or has no attempts left. It does not pause between them.
func (c *crowd) request(ctx context.Context, op operation) (served bool) {
	defer c.requests.Add(-1)
	if c.requests.Add(1) > maxRequests {
		return false
	}
	for range c.attempts {
		if c.attempt(ctx, op, clientTimeout) == nil {
			return true
		}
	}
	return false
}

// A stream is an open-loop load of a crowd, with the outcomes of its requests.
type stream struct {
	start time.Time

	mu       sync.Mutex    // guards the rest
	rate     float64       // per second
	lag      time.Duration // the longest delay of a request's start
	outcomes []outcome     // in the order in which they were due; those in progress have no end
}

// send starts a Poisson process of op, which lasts until ctx ends. Its times count from start.
func (c *crowd) send(ctx context.Context, start time.Time, op operation, rate float64) *stream {
	s := &stream{start: start, rate: rate}
	go func() {
		for due := s.now(); chans.Sleep(ctx, due-s.now()); {
			s.mu.Lock()
			i := len(s.outcomes)
			s.outcomes = append(s.outcomes, outcome{due: due})
			s.lag = max(s.lag, s.now()-due)
			due += time.Duration(rand.ExpFloat64() / s.rate * float64(time.Second))
			s.mu.Unlock()
			go func() { s.finish(i, c.request(ctx, op)) }()
		}
	}()
	return s
}

func (s *stream) now() time.Duration { return time.Since(s.start) }

func (s *stream) setRate(rate float64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.rate = rate
}

func (s *stream) finish(i int, served bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.outcomes[i].end = s.now()
	s.outcomes[i].served = served
}

// maxLag is the delay of a request's start beyond which a result depends on the clients' share of the CPUs.
const maxLag = clientTimeout / 4

// caveat returns a remark for the result if the clients have not kept their schedule.
func (s *stream) caveat() string {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.lag <= maxLag {
		return ""
	}
	return fmt.Sprintf(" (the clients lagged by up to %.1f s)", s.lag.Seconds())
}

// history returns the requests so far.
func (s *stream) history() history {
	s.mu.Lock()
	defer s.mu.Unlock()
	return history{slices.Clone(s.outcomes), s.now()}
}

const verdictPoll = 200 * time.Millisecond

// await waits until the history is sufficient, and returns it.
func (s *stream) await(sufficient func(history) bool) history {
	for {
		if h := s.history(); sufficient(h) {
			return h
		}
		time.Sleep(verdictPoll)
	}
}

// awaitSteady waits until it is known when the service became steady after since.
func (s *stream) awaitSteady(since, window, limit time.Duration) (v verdict) {
	s.await(func(h history) bool {
		v = h.steadyAfter(since, window, limit)
		return v.known
	})
	return v
}

// saturate returns the throughput of a closed-loop load that lasts for d. It counts the time until the last
// reply, because replies come in batches, and a fixed interval would cut through one.
func saturate(ctx context.Context, p *pool, op operation, d time.Duration) (rate float64, failed int, failure error) {
	t := p.start(ctx, op)
	chans.Sleep(ctx, d)
	t.stop()
	failed, failure = t.failures()
	return t.take().Rate, failed, failure
}
