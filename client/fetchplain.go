package client

import (
	"cmp"
	"context"
	"errors"
	"time"

	"weensydb/internal/recache"
)

// A plainCache executes the requests of Fetch with Get and CompareAndSwap. It serves where a
// recache.Route does not arrive: in a fake, or below a wrapper that replaces the context or shares one
// Get among callers.
//
// Those methods show no marks. A placeholder is stored with Add and recognized by its flags, and the
// reload of a stale item is claimed only within this process.
type plainCache struct{ db Cache }

func (f *fetcher) plain() recache.Place {
	return recache.Place{Key: f.key, Execute: plainCache{f.db}.execute}
}

func (p plainCache) execute(ctx context.Context, r recache.Step) (recache.Result, error) {
	switch r.Op {
	case recache.Peek:
		item, err := p.db.Get(ctx, r.Key)
		return plainReply(item, r.TTL), err
	case recache.Store:
		item := Item{Key: cmp.Or(r.ItemKey, r.Key), Value: r.Value, Flags: r.Flags, CAS: r.CAS, Expiry: expiryAfter(r.TTL)}
		return recache.Result{}, p.db.CompareAndSwap(ctx, item)
	}
	reloads.Forget(r.Key, r.CAS)
	return recache.Result{}, nil
}

func plainReply(item Item, lease time.Duration) recache.Result {
	reply := recache.Result{Value: item.Value, Flags: item.Flags, CAS: item.CAS, TTL: -1}
	if !item.Expiry.IsZero() {
		reply.TTL = max(time.Until(item.Expiry), 0)
	}
	// The placeholder of a Claim that a server has executed has no flags.
	unflagged := len(item.Value) == 0 && item.Flags == 0 && reply.TTL >= 0 && reply.TTL <= lease+time.Second
	switch {
	case reply.IsPlaceholder() || unflagged:
		reply.Lost, reply.ItemKey = true, item.Key
	case len(item.Value) == 0:
		reply.Flags = recache.EmptyValue
	}
	return reply
}

func (r *reader) onPlainHit(item Item) claim {
	c := claim{Attempt: recache.Attempt{Place: r.plain(), Result: plainReply(item, r.lease())}}
	switch {
	case c.IsPlaceholder():
		removed := item.Expiry.Equal(expiryAfter(-1)) // a fake may never expire items
		c.Won = r.added && c.Flags == recache.Placeholder || removed
	case c.TTL >= 0 && c.TTL < r.stale:
		first, overdue := reloads.Observe(r.key, c.CAS, r.lease())
		c.Won = first || overdue
		c.Lost = !c.Won
	}
	return c
}

// checkPlainHit is onPlainHit for a wrapper that may have kept a copy of a placeholder beyond its load.
// It never returns the stored value instead, which may belong to another tenant.
func (r *reader) checkPlainHit(ctx context.Context, item Item) (claim, error) {
	c := r.onPlainHit(item)
	if c.Won || !c.IsPlaceholder() && (len(item.Value) > 0 || item.Flags != 0) {
		return c, nil
	}
	if c.IsPlaceholder() && c.CAS != r.lastPlaceholder { // only one that lasts can be a copy
		r.lastPlaceholder = c.CAS
		return c, nil
	}
	stored, err := r.peekAtWrites(ctx)
	r.abandon(ctx, stored.Attempt)
	switch {
	case !stored.isCached():
	case err == nil && stored.IsPlaceholder():
		c.Flags, c.Lost = recache.Placeholder, true
	case recache.IsMiss(err), len(stored.Value) > 0 && stored.Flags != recache.EmptyValue:
		return claim{}, errAgain
	}
	return c, nil
}

// onPlainMiss continues a lookup that has returned an error.
func (r *reader) onPlainMiss(ctx context.Context, l *lookup) (claim, error) {
	missed := recache.IsMiss(l.err)
	switch {
	case !missed && isFailure(l.err):
		return claim{}, l.err
	case r.added: // the next lookup may show the token
		return claim{}, errAgain
	}
	if !missed || r.lookups > 1 { // the wrapper may be hiding a placeholder, or be unable to decode it
		c, err := r.peekAtWrites(ctx)
		switch {
		case err == nil && c.IsPlaceholder():
			return c, nil
		case missed:
		case c.isCached() && r.lookups < maxLookups: // a load may just have ended
			return claim{}, errAgain
		default:
			return claim{}, l.err
		}
	}
	err := r.db.Add(ctx, r.key, nil, TTL(r.lease()), Flags(recache.Placeholder))
	r.added = err == nil || errors.Is(err, ErrUnknownOutcome)
	if err == nil || errors.Is(err, ErrNotStored) {
		err = errAgain
	}
	return claim{}, err
}

// peekAtWrites reads the place where the wrapper writes, without the wrapper.
func (f *fetcher) peekAtWrites(ctx context.Context) (claim, error) {
	a, err := f.probe(ctx)
	if err == nil {
		a.Result, err = a.Execute(ctx, recache.Step{Op: recache.Peek, Key: a.Key})
	}
	return claim{Attempt: a, routed: true}, err
}

// abandonAdded removes the placeholder of an Add whose token is unknown. hidden means that Get does not show it.
func (f *fetcher) abandonAdded(ctx context.Context, hidden bool) {
	if hidden {
		ctx, cancel := f.limit(ctx)
		defer cancel()
		if c, err := f.peekAtWrites(ctx); err == nil && c.Flags == recache.Placeholder {
			f.settle(ctx, c, nil)
			return
		}
	}
	f.abandon(ctx, recache.Attempt{Place: f.plain(), Result: recache.Result{Late: recache.Deliver()}})
}

// expiryAfter returns Item.Expiry for a TTL.
func expiryAfter(ttl time.Duration) time.Time {
	switch {
	case ttl == 0:
		return time.Time{}
	case ttl < 0:
		return time.Unix(1, 0) // in the past, whatever the server's clock shows
	}
	return time.Now().Add(ttl)
}
