package client

import (
	"context"
	"errors"
	"reflect"
	"time"

	"weensydb/internal/handshake"
	"weensydb/internal/recache"
)

// maxAwaitedLoads keeps the callers of a value that cannot be cached from loading one at a time.
const maxAwaitedLoads = 3

// reloads is shared by all caches, since a wrapper has no place for it. It holds no values: if two caches
// have a key with the same CAS token, a reload only starts earlier or later.
var reloads recache.Reloads

// A claim is an item that Fetch has read. If Won is set, the caller must load the value and settle the claim.
type claim struct {
	recache.Attempt
	routed bool // it was made by a recache.Route, and not by a plainCache
}

// uncached lets a caller load without storing the result.
var uncached = claim{Attempt: recache.Attempt{Reply: recache.Reply{Marks: recache.Marks{Won: true}}}}

func (c claim) isCached() bool { return c.Execute != nil }
func (c claim) hasValue() bool { return c.isCached() && !c.IsPlaceholder() }

// send executes r on the item of c, unless that has changed.
func (c claim) send(ctx context.Context, r recache.Request) error {
	r.Key, r.ItemKey, r.CAS = c.Key, c.ItemKey, c.CAS
	if _, err := c.Execute(ctx, r); !overtaken(err) {
		return err
	}
	return nil
}

// remove is the request that removes an item.
var remove = recache.Request{Op: recache.Store, TTL: -1}

// overtaken reports whether a request has failed because the item was changed or deleted.
func overtaken(err error) bool {
	missing := errors.Is(err, ErrNotFound) && !errors.Is(err, ErrServerDown)
	return missing || errors.Is(err, ErrExists) || errors.Is(err, ErrNotStored)
}

// lease is how long a claim lasts. memcached's clock can expire an item a second early.
func (f *fetcher) lease() time.Duration { return wholeSeconds(f.timeout) + time.Second }

func (f *fetcher) claimRequest(key string) recache.Request {
	return recache.Request{Op: recache.Claim, Key: key, TTL: f.lease(), Early: f.stale}
}

// isDue reports whether the item is in the period of ServeStale.
func (f *fetcher) isDue(c claim) bool { return f.stale > 0 && c.TTL >= 0 && c.TTL <= f.stale }

// isStale reports whether the item is a value that some caller has to reload.
func (f *fetcher) isStale(c claim) bool { return c.Stale || c.Lost && f.isDue(c) }

// claim waits until decode has accepted a value, or this caller must load it.
func (f *fetcher) claim(ctx context.Context, decode func([]byte) error) (claim, error) {
	lease, began := f.lease(), time.Now()
	loads, awaited := 0, uint64(0) // how many placeholders it has seen, and the token of the last
	removed := false               // it has removed an item that it could not decode
	for retry := handshake.NewBackoff(firstRetry, maxRetry); ctx.Err() == nil; retry.Pause(ctx) {
		c, err := f.read(ctx)
		switch {
		case err != nil:
		case c.Stale && (c.TTL < 0 || c.TTL > max(lease, f.stale)+time.Second):
			// Another client has invalidated it. The winner may die, or be a plain Get, so limit its life.
			err = f.change(ctx, c, recache.Request{Op: recache.Reopen, TTL: lease})
		case c.Won:
			return c, nil
		case c.IsPlaceholder():
			if c.CAS != awaited {
				loads, awaited = loads+1, c.CAS
			}
			if loads > maxAwaitedLoads || time.Since(began)/maxAwaitedLoads > lease {
				return uncached, nil
			}
		case f.isOverdue(c):
			c.Won = true // the token is shared with the earlier winner, and the first to store succeeds
			return c, nil
		default:
			if err = decode(c.Value); err == nil || !f.loadIfUndecodable {
				return c, err
			}
			if f.report(ctx, "FetchError", err); removed { // another program keeps storing its own format
				return uncached, nil
			}
			removed, err = true, f.change(ctx, c, remove)
		}
		if err != nil && ctx.Err() == nil {
			return f.bypass(ctx, err)
		}
	}
	return claim{}, &OpError{"Fetch", f.key, ctx.Err()}
}

// isOverdue reports whether another caller has been reloading the item for longer than its lease.
func (f *fetcher) isOverdue(c claim) bool {
	if !f.isStale(c) {
		return false
	}
	_, overdue := reloads.Observe(c.Key, c.CAS, f.lease())
	return overdue
}

// bypass decides whether the caller loads although the cache has failed with err.
func (f *fetcher) bypass(ctx context.Context, err error) (claim, error) {
	noPlaceholder := errors.Is(err, ErrNoMemory) || errors.Is(err, ErrNoDisk) || errors.Is(err, ErrNotFound)
	down := errors.Is(err, ErrServerDown) || f.loadIfDown && !isMisuse(err)
	if noPlaceholder || down {
		f.report(ctx, "FetchError", err)
		return uncached, nil
	}
	return claim{}, err
}

// isMisuse reports whether err is due to the program or its configuration, so that waiting cannot help.
func isMisuse(err error) bool { return errors.Is(err, ErrKey) || isRejected(err) || err == errLoop }

// change sends r within the timeout of LoadIfDown.
func (f *fetcher) change(ctx context.Context, c claim, r recache.Request) error {
	ctx, cancel := f.limit(ctx)
	defer cancel()
	return c.send(ctx, r)
}

// read makes one Claim through f.db.Get.
func (f *fetcher) read(ctx context.Context) (claim, error) {
	ctx, cancel := f.limit(ctx)
	defer cancel()
	cache := reflect.TypeOf(f.db)
	if recache.Loops(ctx, cache) {
		return claim{}, errLoop
	}
	var item Item
	var err error
	attempts, looped := recache.RouteClaim(ctx, f.claimRequest(f.key), cache, func(ctx context.Context) { item, err = f.db.Get(ctx, f.key) })
	if looped {
		for _, a := range attempts {
			f.abandon(ctx, a)
		}
		return f.readBelow(ctx)
	}
	for i, a := range attempts {
		last := i == len(attempts)-1 // the others were for a wrapper's own keys, or for a cache in front
		if last && isResultOf(a, item, err) {
			a.Value = item.Value // a wrapper may have changed it
			if len(item.Value) == 0 && err == nil {
				a.Flags = recache.EmptyValue
			}
			return claim{a, true}, nil
		}
		f.abandon(ctx, a)
		if last && a.Err != nil && err != nil {
			return claim{}, err
		}
	}
	plain := plainCache{f.db}
	a := recache.Attempt{Key: f.key, Execute: plain.execute}
	if a.Reply, a.Err = plain.claim(ctx, f.claimRequest(f.key), item, err); a.Err != nil {
		f.abandon(ctx, a)
	}
	return claim{Attempt: a}, a.Err
}

// errLoop ends the inner Fetch of a read-through wrapper, whose Get calls Fetch on the wrapper itself.
var errLoop = errors.New("a Get that Fetch has called calls Fetch")

// readBelow is read for the outer Fetch of such a wrapper. Its Recache is that of the embedded Cache.
func (f *fetcher) readBelow(ctx context.Context) (claim, error) {
	execute := func(ctx context.Context, r recache.Request) (recache.Reply, error) {
		reply, err := f.db.Recache(ctx, RecacheRequest(r))
		return recache.Reply(reply), err
	}
	a := recache.Attempt{Key: f.key, Execute: execute}
	if a.Reply, a.Err = execute(ctx, f.claimRequest(f.key)); a.Err != nil {
		f.abandon(ctx, a)
	}
	return claim{Attempt: a}, a.Err
}

// isResultOf reports whether Get has returned the outcome of a, and not that of another key or cache.
func isResultOf(a recache.Attempt, item Item, err error) bool {
	switch {
	case a.Err != nil:
		return false
	case a.IsPlaceholder():
		return errors.Is(err, ErrNotFound)
	}
	return err == nil && (item.CAS == a.CAS || item.CAS == 0)
}
