//go:build linux

package main

import (
	"context"
	"fmt"
	"iter"
	"sync"

	"weensydb/bench/rival"
	"weensydb/client"
)

const (
	watchers   = 100
	maxWriters = 64
	topic      = "news" // the key, and the channel

	// The writers stay within both limits of the slowest watcher. Either server would disconnect one that
	// falls too far behind.
	maxLagEvents = 1024
	maxLagBytes  = 2 << 20
)

var watchLoads = []workload{
	watchLoad("100 watchers, 100 bytes, 64 writers", maxWriters, 100),
	watchLoad("100 watchers, 100 bytes, 16 writers", 16, 100),
	watchLoad("100 watchers, 100 bytes, one writer", 1, 100),
	watchLoad("100 watchers, 100 KB, 16 writers", 16, 100_000),
}

func watchLoad(name string, writers, size int) workload {
	prepare := func(ctx context.Context, s *site) ([]contender, error) {
		value := make([]byte, size)
		own, err := prepareWatch(ctx, s, value)
		if err != nil {
			return nil, err
		}
		peer, err := preparePubSub(ctx, s, value)
		return []contender{own, peer}, err
	}
	return workload{name: name, peer: "Valkey", callers: writers, prepare: prepare}
}

func prepareWatch(ctx context.Context, s *site, value []byte) (contender, error) {
	server, err := s.startWeensy()
	if err != nil {
		return contender{}, err
	}
	cl, err := client.Open(configFor(server))
	if err != nil {
		return contender{}, err
	}
	s.onClose(func() { cl.Close() })
	publish := func(ctx context.Context) error { return cl.Set(ctx, topic, value) }
	return broadcast(ctx, server, len(value), publish, func(yield func([]byte, error) bool) {
		started := false
		for event, err := range cl.Watch(ctx, topic) {
			var value []byte
			if len(event.Changes) > 0 {
				value = event.Changes[0].Item.Value
			} else if started && err == nil {
				continue
			}
			started = true
			if !yield(value, err) {
				return
			}
		}
	})
}

// A subscription yields nil when it has started, and then the values. It ends with an error when its site closes.
type subscription = iter.Seq2[[]byte, error]

// broadcast starts the watchers of values of a size, and returns the contender that publishes them.
func broadcast(ctx context.Context, server *rival.Server, size int, publish func(context.Context) error, values subscription) (contender, error) {
	a := &audience{lag: make(chan struct{}, min(maxLagEvents, maxLagBytes/size))}
	a.arrivals = make([]int, cap(a.lag))
	a.life, a.fail = context.WithCancelCause(ctx)
	for range watchers {
		started := make(chan struct{})
		go a.follow(values, size, started)
		select {
		case <-started:
		case <-a.life.Done():
			return contender{}, context.Cause(a.life)
		}
	}
	operate := func(ctx context.Context) error {
		if err := a.admit(); err != nil {
			return err
		}
		return publish(ctx)
	}
	return contender{server: server, operate: operate, settle: a.drain}, nil
}

// An audience tracks the events that have not reached all watchers.
type audience struct {
	life context.Context // ends when a watcher fails
	fail context.CancelCauseFunc
	lag  chan struct{} // holds a token for each such event

	mu       sync.Mutex // guards arrivals
	arrivals []int      // how many watchers have each of them, by its number modulo the capacity of lag
}

func (a *audience) follow(values subscription, size int, started chan<- struct{}) {
	received := 0
	for value, err := range values {
		switch {
		case err != nil:
			a.fail(err)
			return
		case value == nil:
			close(started)
		case len(value) != size:
			a.fail(fmt.Errorf("received %d bytes of %d", len(value), size))
		default:
			a.arrive(received)
			received++
		}
	}
}

func (a *audience) arrive(event int) {
	a.mu.Lock()
	defer a.mu.Unlock()
	count := &a.arrivals[event%len(a.arrivals)]
	*count++
	if *count == watchers {
		*count = 0
		<-a.lag
	}
}

// admit waits until another event may be published.
func (a *audience) admit() error {
	select {
	case a.lag <- struct{}{}:
		return nil
	case <-a.life.Done():
		return context.Cause(a.life)
	}
}

// drain waits until all watchers have all events.
func (a *audience) drain(context.Context) error {
	for range cap(a.lag) {
		if err := a.admit(); err != nil {
			return err
		}
	}
	for range cap(a.lag) {
		<-a.lag
	}
	return nil
}
