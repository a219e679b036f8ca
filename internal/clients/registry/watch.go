package registry

import (
	"context"
	"hash/maphash"
	"iter"
	"slices"
	"strings"
	"sync"
	"time"

	"weensydb/client"
	"weensydb/internal/base/chans"
)

// The pauses of a watcher.
const (
	minPause   = 20 * time.Millisecond // between two resolutions, so that a burst of changes costs one
	retryPause = time.Second           // after an error, and between resolutions while no watch runs
	maxPause   = 30 * time.Second      // in case a registration has failed before it changed its item
)

// Watch yields the endpoints of a name, and again whenever an address or a load has changed. It
// yields the error of each failed resolution and tries again, until ctx ends or the loop is left.
// After a Permanent error, it starts over with the endpoints.
func Watch(ctx context.Context, db Reader, name string) iter.Seq2[[]Endpoint, error] {
	return func(yield func([]Endpoint, error) bool) {
		if err := CheckName(name); err != nil {
			yield(nil, err)
			return
		}
		ctx, cancel := context.WithCancel(ctx)
		w := &watcher{prefix: Prefix(name), changes: make(chan client.Change)}
		var following sync.WaitGroup
		defer following.Wait()
		defer cancel()
		following.Go(func() { w.follow(ctx, db) })

		for reported := false; ctx.Err() == nil; {
			endpoints, err := Resolve(ctx, db, name)
			if ctx.Err() != nil {
				break
			}
			due := time.Now().Add(untilStale(endpoints))
			switch {
			case err != nil:
				reported = reported && !Permanent(err)
				if due = time.Now().Add(retryPause); !yield(nil, err) {
					return
				}
			case w.learn(endpoints) || !reported:
				if reported = true; !yield(endpoints, nil) {
					return
				}
			}
			if r, ok := db.(Releaser); ok {
				r.Release()
			}
			w.await(ctx, due)
		}
		yield(nil, ctx.Err())
	}
}

// A Releaser is a Reader that accounts for the memory of a resolution. Watch calls Release after each.
type Releaser interface {
	Release()
}

var digestSeed = maphash.MakeSeed()

// digest identifies the address and the load of an endpoint.
func digest(e Endpoint) uint64 {
	return maphash.Comparable(digestSeed, Endpoint{Addr: e.Addr, Load: e.Load})
}

// learn remembers the endpoints, and reports whether they have changed.
func (w *watcher) learn(endpoints []Endpoint) (changed bool) {
	digests := make([]uint64, len(endpoints))
	for i, e := range endpoints {
		digests[i] = digest(e)
	}
	changed = !slices.Equal(digests, w.known)
	w.known = digests
	return changed
}

// untilStale returns when the first lease may end, which causes no watch event.
func untilStale(endpoints []Endpoint) time.Duration {
	d := maxPause
	for _, e := range endpoints {
		d = min(d, e.TTL+minPause)
	}
	return d
}

// A watcher decides when a name has to be resolved again.
type watcher struct {
	prefix  string
	known   []uint64           // a digest of each endpoint, so that an idle watcher holds little
	changes chan client.Change // the zero Change means that changes may have been missed
}

// follow passes on the changes of the service's items. If the watch fails, each retry causes a resolution.
func (w *watcher) follow(ctx context.Context, db Reader) {
	pass := func(c client.Change) {
		select {
		case w.changes <- c:
		case <-ctx.Done():
		}
	}
	for ctx.Err() == nil {
		starting := true
		for event, err := range db.Watch(ctx, w.prefix) {
			if starting || err != nil {
				pass(client.Change{})
			}
			starting = false
			for _, c := range event.Changes {
				pass(c)
			}
		}
		chans.Sleep(ctx, retryPause)
	}
}

// await returns at the due time, or soon after a change that is not just a renewal.
func (w *watcher) await(ctx context.Context, due time.Time) {
	earliest := time.Now().Add(minPause)
	timer := time.NewTimer(time.Until(due))
	defer timer.Stop()
	for changed := false; ; {
		select {
		case c := <-w.changes:
			if !changed && !w.isRenewal(c) {
				changed = true
				timer.Reset(time.Until(earliest))
			}
		case <-timer.C:
			return
		case <-ctx.Done():
			return
		}
	}
}

func (w *watcher) isRenewal(c client.Change) bool {
	if c.Kind != client.Stored {
		return false
	}
	stored := Endpoint{Addr: strings.TrimPrefix(c.Item.Key, w.prefix), Load: parseLoad(c.Item.Value)}
	return slices.Contains(w.known, digest(stored))
}
