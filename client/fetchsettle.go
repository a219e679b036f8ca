package client

import (
	"context"
	"time"

	"weensydb/internal/base/placeholder"
	"weensydb/internal/clients/handshake"
	"weensydb/internal/clients/recache"
)

const (
	// settleGrace is how long Fetch may outlast its context to end a claim. A responsive server then needs
	// no work in the background, which the program's exit would cut short.
	settleGrace = 20 * time.Millisecond

	// releaseFor is how long a release is repeated in the background, with pauses of up to releasePause.
	// A claim that outlasts it ends with its lease.
	releaseFor   = time.Minute
	releasePause = 250 * time.Millisecond
)

// settle ends a claim that this caller has won. It caches loaded, unless that is nil.
func (f *fetcher) settle(ctx context.Context, c claim, loaded *Item) {
	if !c.isCached() {
		return
	}
	outdated := false // a wrapper may keep returning its copy of the item, which must not cause a load each time
	defer func() {
		if c.hasValue() && !outdated {
			reloads.Forget(c.Key, c.CAS)
		}
	}()
	if ctx.Done() != nil {
		longer, cancel := prolong(ctx, settleGrace)
		defer cancel()
		ctx = longer
	}
	ctx, cancel := f.limit(ctx)
	defer cancel()
	if loaded != nil {
		if ended, err := f.store(ctx, c, *loaded); ended {
			outdated = err != nil
			return
		}
	}
	if !isFinal(f.release(ctx, c)) {
		f.abandon(ctx, c)
	}
}

// store caches item, and reports whether the claim has ended. Then err, if any, says that the item had changed.
func (f *fetcher) store(ctx context.Context, c claim, item Item) (ended bool, err error) {
	r := recache.Step{Op: recache.Store, Key: c.Key, CAS: c.CAS, Value: item.Value, TTL: f.ttl}
	if f.ttl > 0 {
		r.TTL = min(f.ttl, century) + f.stale
	}
	if len(item.Value) == 0 {
		r.Flags = recache.EmptyValue
	}
	_, err = c.Execute(ctx, r)
	if err != nil && !overtaken(err) {
		f.report(ctx, "FetchError", err)
		return false, err
	}
	return true, err
}

// release lets the next caller load.
func (f *fetcher) release(ctx context.Context, c claim) error {
	switch {
	case c.IsPlaceholder() && c.Flags == placeholder.UnreadFlags: // the server has recorded no claim
		return nil
	case c.IsPlaceholder():
		return c.send(ctx, remove)
	case c.Stale && !f.isDue(c): // without its mark, it would pass for fresh
		return c.send(ctx, recache.Step{Op: recache.Reopen})
	}
	return c.send(ctx, recache.Step{Op: recache.Release})
}

// isFinal reports whether repeating a release that has returned err is pointless.
func isFinal(err error) bool { return err == nil || isMisuse(err) }

// abandon releases in the background whatever c has won, or may have.
func (f *fetcher) abandon(ctx context.Context, c claim) {
	if c.Won || c.Late != nil {
		c.Background.Go(ctx, func(ctx context.Context) { f.keepReleasing(ctx, c) })
	}
}

func (f *fetcher) keepReleasing(ctx context.Context, c claim) {
	ctx, cancel := context.WithTimeout(ctx, releaseFor)
	defer cancel()
	known := true // c.Result is valid
	if c.Late != nil {
		select {
		case c.Result, known = <-c.Late:
		case <-ctx.Done():
			return
		}
	}
	for retry := handshake.NewBackoff(firstPause, releasePause); ctx.Err() == nil; retry.Pause(ctx) {
		var err error
		if !known {
			// Whichever claim the item has now may be this one. If it is another, that load is not cached.
			c.Result, err = c.Execute(ctx, recache.Step{Op: recache.Peek, Key: c.Key})
			known = err == nil
			c.Won = c.Won || c.Lost || c.IsPlaceholder()
		}
		if known && c.Won {
			err = f.release(ctx, c)
		}
		if isFinal(err) || overtaken(err) {
			return
		}
	}
}
