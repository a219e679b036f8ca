package client

import (
	"context"
	"errors"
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
	routed   bool  // the value must be stored through the wrapper's CompareAndSwap
	rejected error // why the wrapper's Get has not returned the item
}

// uncached lets a caller load without storing the result.
var uncached = claim{Attempt: recache.Attempt{Result: recache.Result{Marks: recache.Marks{Won: true}}}}

func (c claim) isCached() bool { return c.Execute != nil }
func (c claim) hasValue() bool { return c.isCached() && !c.IsPlaceholder() }

// send executes r on the item of c, unless that has changed.
func (c claim) send(ctx context.Context, r recache.Step) error {
	r.Key, r.ItemKey, r.CAS = c.Key, c.ItemKey, c.CAS
	if _, err := c.Execute(ctx, r); !overtaken(err) {
		return err
	}
	return nil
}

// remove is the request that removes an item.
var remove = recache.Step{Op: recache.Store, TTL: -1}

// overtaken reports whether a request has failed because the item was changed or deleted.
func overtaken(err error) bool {
	return recache.IsMiss(err) || errors.Is(err, ErrExists) || errors.Is(err, ErrNotStored)
}

// lease is how long a claim lasts. memcached's clock can expire an item a second early.
func (f *fetcher) lease() time.Duration { return wholeSeconds(f.timeout) + time.Second }

func (f *fetcher) claimRequest(key string) recache.Step {
	return recache.Step{Op: recache.Claim, Key: key, TTL: f.lease(), Early: f.stale}
}

// isDue reports whether the item is in the period of ServeStale.
func (f *fetcher) isDue(c claim) bool { return f.stale > 0 && c.TTL >= 0 && c.TTL <= f.stale }

// isStale reports whether the item is a value that some caller has to reload.
func (f *fetcher) isStale(c claim) bool { return c.Stale || c.Lost && f.isDue(c) }

// claim waits until decode has accepted a value, or this caller must load it.
func (f *fetcher) claim(ctx context.Context, decode func([]byte) error) (claim, error) {
	lease, began := f.lease(), time.Now()
	loads, awaited := 0, uint64(0)    // how many placeholders it has seen, and the token of the last
	unusable, removed := false, false // it has seen an item that it could not decode, and has removed one
	for retry := handshake.NewBackoff(firstRetry, maxRetry); ctx.Err() == nil; retry.Pause(ctx) {
		c, err := f.read(ctx, unusable)
		var undecodable error
		switch {
		case err != nil:
		case c.rejected != nil:
			undecodable = c.rejected
		case c.Stale && (c.TTL < 0 || c.TTL > max(lease, f.stale)+time.Second):
			// Another client has invalidated it. The winner may die, or be a plain Get, so limit its life.
			err = f.change(ctx, c, recache.Step{Op: recache.Reopen, TTL: lease})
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
			if undecodable = decode(c.Value); undecodable == nil || !f.loadIfUndecodable {
				return c, undecodable
			}
		}
		if undecodable != nil && (c.isCached() || unusable) { // otherwise the next read finds its place
			f.report(ctx, "FetchError", undecodable)
			if removed || !c.isCached() { // another program keeps storing its own format, or the item is shared
				return uncached, nil
			}
			removed, err = true, f.change(ctx, c, remove)
		}
		unusable = unusable || undecodable != nil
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
	down := errors.Is(err, ErrServerDown) || f.loadIfDown && isFailure(err) && !isMisuse(err)
	if noPlaceholder || down {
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
