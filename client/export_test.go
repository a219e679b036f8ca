package client

import (
	"context"
	"iter"

	"weensydb/internal/clients/lowlevel"
)

// FlawedWatch is a Watch of all keys in which flaw changes where each new connection resumes.
func (cl *Client) FlawedWatch(ctx context.Context, flaw func(*lowlevel.WatchSettings)) iter.Seq2[Event, error] {
	return func(yield func(Event, error) bool) {
		w := watcher{client: cl, yield: yield}
		for w.follow(ctx) != nil && ctx.Err() == nil {
			flaw(&w.WatchSettings)
		}
	}
}

const MaxSpares, ProbeFor = maxSpares, probeFor

// Spares returns the number of spare connections.
func (cl *Client) Spares() int {
	cl.spares.mu.Lock()
	defer cl.spares.mu.Unlock()
	return len(cl.spares.idle)
}
