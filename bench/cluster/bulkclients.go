//go:build linux

package main

import (
	"context"
	"errors"
	"strings"
	"sync"
)

// bulkClients are an open-loop load that lasts as long as a span.
type bulkClients struct {
	pool     pool
	arrivals []arrival
	cancel   context.CancelFunc
	running  sync.WaitGroup
	response response
	err      error
}

// newBulkClients connects the clients until ctx ends. They leave out the keys that checkValues reads.
func (b *benchmark) newBulkClients(ctx context.Context, dial func() (connection, error)) (*bulkClients, error) {
	c := &bulkClients{arrivals: schedule{rate: b.lightRate, writes: b.writes, length: spanPatience}.arrivals(1)}
	data := dataSet{b.data.keys / 2, b.data.size}
	for id := range b.callers {
		conn, err := dial()
		if err != nil {
			return nil, err
		}
		context.AfterFunc(ctx, func() { conn.Close() })
		c.pool.callers = append(c.pool.callers, newCaller(id, conn, data))
	}
	return c, nil
}

func (c *bulkClients) start(ctx context.Context) {
	ctx, c.cancel = context.WithCancel(ctx)
	c.running.Go(func() { c.response, c.err = c.pool.follow(ctx, c.arrivals) })
}

// stop waits for the requests that were due, which a plainConnection completes despite the cancellation.
func (c *bulkClients) stop() (response, error) {
	c.cancel()
	c.running.Wait()
	if errors.Is(c.err, context.Canceled) {
		return c.response, nil
	}
	return c.response, c.err
}

// A redirectedConnection repeats a request at the target of Valkey's migration if its slot has moved.
type redirectedConnection struct {
	connection // to the source
	target     connection
}

func dialRedirected(ctx context.Context, source, target *node) (connection, error) {
	first, err := dialPlain(ctx, source.client, &respSyntax)
	if err != nil {
		return nil, err
	}
	second, err := dialPlain(ctx, target.client, &respSyntax)
	if err != nil {
		first.Close()
		return nil, err
	}
	return redirectedConnection{first, second}, nil
}

func hasMoved(err error) bool { return err != nil && strings.HasPrefix(err.Error(), "-MOVED") }

func (c redirectedConnection) get(ctx context.Context, key string) ([]byte, error) {
	value, err := c.connection.get(ctx, key)
	if hasMoved(err) {
		return c.target.get(ctx, key)
	}
	return value, err
}

func (c redirectedConnection) set(ctx context.Context, key string, value []byte) error {
	err := c.connection.set(ctx, key, value)
	if hasMoved(err) {
		return c.target.set(ctx, key, value)
	}
	return err
}

func (c redirectedConnection) Close() error {
	return errors.Join(c.connection.Close(), c.target.Close())
}
