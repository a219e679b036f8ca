package client

import (
	"context"
	"errors"
	"net"
	"time"

	"weensydb/internal/clients/handshake"
	"weensydb/internal/clients/recache"
)

// maxAwaitedLoads keeps the callers of a value that cannot be cached from loading one at a time.
const maxAwaitedLoads = 3

// reloads is shared by all caches, since a wrapper has no place for it. It holds no values: if two caches
// have a key with the same CAS token, a reload only starts earlier or later.
var reloads recache.Reloads

// A claim is an item that Fetch has read. If Won is set, the caller must load the value and settle the claim.
type claim struct {
	recache.Place
	recache.Result
}

// uncached lets a caller load without storing the result.
var uncached = claim{Result: recache.Result{Marks: recache.Marks{Won: true}}}

func (c claim) isCached() bool { return c.Execute != nil }
func (c claim) hasValue() bool { return c.isCached() && !c.IsPlaceholder() }

// send executes r on the item of c, unless that has changed.
func (c claim) send(ctx context.Context, r recache.Step) error {
	r.Key, r.CAS = c.Key, c.CAS
	if _, err := c.Execute(ctx, r); !overtaken(err) {
		return err
	}
	return nil
}

// remove is the request that removes an item. Its flags keep watchers from taking it for an empty value.
var remove = recache.Step{Op: recache.Store, TTL: -1, Flags: recache.Placeholder}

// overtaken reports whether a request has failed because the item was changed or deleted.
func overtaken(err error) bool {
	return isMiss(err) || errors.Is(err, ErrExists) || errors.Is(err, ErrNotStored)
}

// isMiss reports whether a cache has answered that it has no such item.
func isMiss(err error) bool { return errors.Is(err, ErrNotFound) && !errors.Is(err, ErrServerDown) }

// isFailure reports whether err comes from a cache or its connection, and not from a wrapper.
func isFailure(err error) bool {
	_, operation := errors.AsType[*OpError](err)
	_, network := errors.AsType[net.Error](err) // includes context.DeadlineExceeded
	return operation || network || errors.Is(err, context.Canceled) || errors.Is(err, ErrServerDown)
}

// lease is how long a claim lasts. memcached's clock can expire an item a second early.
func (f *fetcher) lease() time.Duration { return wholeSeconds(f.timeout) + time.Second }

// placeIn returns the place of key if db is one of the three caches that execute the steps of Fetch themselves.
func placeIn(db Cache, key string) (recache.Place, bool) {
	switch db := db.(type) {
	case *Client:
		return db.place(key), true
	case *Fleet:
		return db.place(key), true
	}
	return recache.Embedded(db, key)
}

// read makes one claim.
func (f *fetcher) read(ctx context.Context) (claim, error) {
	place, direct := f.placeIn(f.db, f.key)
	if !direct {
		return f.readPlain(ctx)
	}
	ctx, cancel := f.limit(ctx)
	defer cancel()
	result, err := place.Execute(ctx, recache.Step{Op: recache.Claim, Key: f.key, TTL: f.lease(), Early: f.stale})
	if err != nil {
		f.abandon(ctx, claim{place, result})
	}
	return claim{place, result}, err
}

func (f *fetcher) peek(ctx context.Context, place recache.Place) (claim, error) {
	ctx, cancel := f.limit(ctx)
	defer cancel()
	result, err := place.Execute(ctx, recache.Step{Op: recache.Peek, Key: place.Key})
	return claim{place, result}, err
}

// isDue reports whether the item is in the period of ServeStale.
func (f *fetcher) isDue(c claim) bool { return f.stale > 0 && c.TTL >= 0 && c.TTL <= f.stale }

// isStale reports whether the item is a value that some caller has to reload.
func (f *fetcher) isStale(c claim) bool { return c.Stale || c.Lost && f.isDue(c) }

// claim waits until decode has accepted a value, or this caller must load it.
func (f *fetcher) claim(ctx context.Context, decode func([]byte) error) (claim, error) {
	lease, began := f.lease(), time.Now()
	loads := 0       // how many placeholders it has seen
	removed := false // it has removed an item that it could not use
	for retry := handshake.NewBackoff(firstRetry, maxRetry); ctx.Err() == nil; retry.Pause(ctx) {
		c, err := f.read(ctx)
		var unusable error
		switch {
		case err != nil:
		case c.Stale && (c.TTL < 0 || c.TTL > max(lease, f.stale)+time.Second):
			// Another client has invalidated it. The winner may die, or be a plain Get, so limit its life.
			err = f.change(ctx, c, recache.Step{Op: recache.Reopen, TTL: lease})
		case c.Won:
			return c, nil
		case c.IsPlaceholder():
			if c.CAS != f.awaited {
				loads, f.awaited = loads+1, c.CAS
			}
			if loads > maxAwaitedLoads || time.Since(began)/maxAwaitedLoads > lease {
				return uncached, nil
			}
		case f.isOverdue(c):
			c.Won = true // the token is shared with the earlier winner, and the first to store succeeds
			return c, nil
		case f.isNeverDue(c):
			unusable = errNeverDue
		default:
			if unusable = decode(c.Value); unusable == nil || !f.loadIfUndecodable {
				return c, unusable
			}
		}
		if unusable != nil {
			f.report(ctx, "FetchError", unusable)
			if removed { // another program keeps storing such items, or a wrapper cannot remove this one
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

var errNeverDue = errors.New("the item was stored with a ServeStale of more than a year")

// isNeverDue reports whether a release without the limit maxStale has stored the item, so that its expiry
// does not show when to reload it.
func (f *fetcher) isNeverDue(c claim) bool {
	const clockSkew = 24 * time.Hour
	return f.stale == maxStale && f.ttl > 0 && c.TTL-maxStale-clockSkew > f.ttl
}

// isOverdue reports whether another caller has been reloading the item for longer than its lease.
func (f *fetcher) isOverdue(c claim) bool {
	if !f.isStale(c) {
		return false
	}
	if _, direct := f.placeIn(f.db, f.key); !direct {
		return false // readPlain has checked, and a second check could record a reload that has just ended
	}
	_, overdue := reloads.Observe(c.Key, c.CAS, f.lease())
	return overdue
}

// bypass decides whether the caller loads although the cache has failed with err.
func (f *fetcher) bypass(ctx context.Context, err error) (claim, error) {
	noPlaceholder := errors.Is(err, ErrNoMemory) || errors.Is(err, ErrNoDisk) || errors.Is(err, ErrNotFound)
	down := errors.Is(err, ErrServerDown) || f.loadIfDown && isFailure(err) && !isMisuse(err)
	loads := noPlaceholder || down
	if errors.Is(err, errLoop) {
		loads = recache.TraceOf(ctx) == nil // only in the outermost Fetch
	}
	if loads {
		f.report(ctx, "FetchError", err)
		return uncached, nil
	}
	return claim{}, err
}

// isMisuse reports whether err is due to the program or its configuration, so that waiting cannot help.
func isMisuse(err error) bool {
	return errors.Is(err, ErrKey) || errors.Is(err, ErrClosed) || isRejected(err)
}

// change sends r within the timeout of LoadIfDown.
func (f *fetcher) change(ctx context.Context, c claim, r recache.Step) error {
	ctx, cancel := f.limit(ctx)
	defer cancel()
	return c.send(ctx, r)
}
