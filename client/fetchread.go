package client

import (
	"context"
	"errors"
	"fmt"
	"net"
	"slices"

	"weensydb/internal/recache"
)

// maxLookups limits the calls of Get for one claim.
const maxLookups = 5

var (
	// errAgain asks for another lookup.
	errAgain = errors.New("the item has changed")

	// errNoPlace lets Fetch load without caching.
	errNoPlace = fmt.Errorf("%w, and cannot be cached: a wrapper must change keys alike in Get, Add and CompareAndSwap", ErrNotFound)

	// errLoop ends the inner Fetch of a read-through wrapper, whose Get calls Fetch on the wrapper itself.
	errLoop = errors.New("a Get that Fetch has called calls Fetch")
)

// A lookup is one call of f.db.Get.
type lookup struct {
	item   Item
	err    error
	reads  []recache.Attempt // what has reached a cache, in order
	looped bool
}

func (f *fetcher) lookUp(ctx context.Context, key string) (l lookup) {
	l.reads, l.looped = recache.RouteGet(ctx, f.claimRequest(key), f.db, func(ctx context.Context) { l.item, l.err = f.db.Get(ctx, key) })
	if l.err == nil && l.item.CAS == 0 && len(l.item.Value) == 0 && slices.ContainsFunc(l.reads, isVacant) {
		l.err = ErrNotFound // the wrapper reports a miss as an empty item
	}
	return l
}

func isPlaceholder(a recache.Attempt) bool { return a.IsPlaceholder() }
func isVacant(a recache.Attempt) bool      { return a.Missing || a.IsPlaceholder() }
func hasFailed(a recache.Attempt) bool     { return a.Err != nil }

// returned reports whether the result of Get is the item that a has read.
func (l *lookup) returned(a recache.Attempt) bool {
	return l.err == nil && !hasFailed(a) && !isVacant(a) && (l.item.CAS == a.CAS || l.item.CAS == 0)
}

// isFailure reports whether err comes from a cache or its connection, and not from a wrapper.
func isFailure(err error) bool {
	_, operation := errors.AsType[*OpError](err)
	_, network := errors.AsType[net.Error](err) // includes context.DeadlineExceeded
	return operation || network || errors.Is(err, ErrServerDown)
}

// A reader makes one claim. Below a wrapper, that can take several lookups.
type reader struct {
	*fetcher
	locateHits bool // find the place of a fresh item too, so that it can be removed
	lookups    int
	added      bool // it has stored a placeholder with Add
}

// read makes one claim.
func (f *fetcher) read(ctx context.Context, locateHits bool) (c claim, err error) {
	if recache.Loops(ctx, f.db) {
		return claim{}, errLoop
	}
	r := reader{fetcher: f, locateHits: locateHits}
	for err = errAgain; err == errAgain && r.lookups < maxLookups; {
		r.lookups++
		c, err = r.try(ctx)
	}
	if err != nil && r.added {
		r.abandonAdded(ctx, err == errAgain)
	}
	if err == errAgain {
		err = &OpError{"Fetch", f.key, errNoPlace}
	}
	return c, err
}

func (r *reader) try(ctx context.Context) (c claim, err error) {
	ctx, cancel := r.limit(ctx)
	defer cancel()
	l := r.lookUp(ctx, r.key)
	switch {
	case len(l.reads) == 1 && l.reads[0].Direct:
		c, err = claim{Attempt: l.reads[0]}, l.reads[0].Err
	case l.looped && recache.Loops(ctx, r.db): // only the outermost Fetch continues
		err = errLoop
	case l.looped:
		c, err = r.claimAt(ctx, r.embedded())
	default:
		c, err = r.interpret(ctx, &l)
	}
	for _, a := range l.reads {
		if err != nil || !a.Is(c.Place) {
			r.abandon(ctx, a)
		}
	}
	return c, err
}

// embedded returns the place that Recache leads to, which a wrapper inherits from the Cache that it embeds.
func (f *fetcher) embedded() recache.Place {
	return recache.Place{Key: f.key, Execute: recache.Sealing(f.db.Recache)}
}

func (f *fetcher) claimAt(ctx context.Context, p recache.Place) (claim, error) {
	a := recache.Attempt{Place: p}
	if a.Result, a.Err = p.Execute(ctx, f.claimRequest(p.Key)); a.Err != nil {
		f.abandon(ctx, a)
	}
	return claim{Attempt: a}, a.Err
}

// interpret turns the lookup of a wrapper or a fake into a claim.
func (r *reader) interpret(ctx context.Context, l *lookup) (claim, error) {
	if l.err == nil {
		return r.onHit(ctx, l)
	}
	if i := slices.IndexFunc(l.reads, hasFailed); i >= 0 {
		if !isFailure(l.err) { // the wrapper has replaced the error
			return claim{}, fmt.Errorf("%w: %w", l.err, l.reads[i].Err)
		}
		return claim{}, l.err
	}
	if i := slices.IndexFunc(l.reads, isPlaceholder); i >= 0 {
		c := claim{Attempt: l.reads[i], routed: true}
		if r.added && c.Flags == recache.Placeholder {
			c.Won = true
		}
		return c, nil
	}
	if len(l.reads) == 0 {
		return r.onPlainMiss(ctx, l)
	}

	a, transparent, err := r.locate(ctx, l)
	switch {
	case err == errUnseen:
		return r.onPlainMiss(ctx, l)
	case err != nil:
		return claim{}, err
	case a.Missing:
		return r.claimRead(ctx, a)
	case transparent && (a.Flags == 0 && len(l.reads) == 1 || isMarked(a)):
		// The wrapper changes values in Get but not in CompareAndSwap, so it cannot read what Fetch stores.
		return r.claimIfDue(ctx, a)
	}
	return claim{Attempt: a, rejected: l.err}, nil
}

func (r *reader) onHit(ctx context.Context, l *lookup) (claim, error) {
	if !slices.ContainsFunc(l.reads, l.returned) {
		return r.checkPlainHit(ctx, l.item)
	}
	readOnly := claim{Attempt: recache.Attempt{Result: recache.Result{Value: l.item.Value}}}
	needsReload := func(a recache.Attempt) bool { return l.returned(a) && r.needsReload(a) }
	if !r.locateHits && !slices.ContainsFunc(l.reads, needsReload) {
		return readOnly, nil
	}
	a, _, err := r.locate(ctx, l)
	switch {
	case err == errAgain:
		return claim{}, err
	case err == nil && l.returned(a):
	case r.locateHits: // the item may be shared with other tenants
		return readOnly, nil
	default: // only the wrapper's CompareAndSwap may replace it
		return r.onPlainHit(l.item), nil
	}
	if a.Value = l.item.Value; len(a.Value) == 0 {
		a.Flags = recache.EmptyValue
	}
	return r.claimIfDue(ctx, a)
}

func (f *fetcher) needsReload(a recache.Attempt) bool { return a.Stale || f.isDue(claim{Attempt: a}) }

func (f *fetcher) claimIfDue(ctx context.Context, a recache.Attempt) (claim, error) {
	if a.Won || a.Lost || !f.needsReload(a) {
		return claim{Attempt: a, routed: true}, nil
	}
	return f.claimRead(ctx, a)
}

// claimRead claims the place that a has read.
func (f *fetcher) claimRead(ctx context.Context, a recache.Attempt) (claim, error) {
	c, err := f.claimAt(ctx, a.Place)
	c.Alias, c.routed = a.Alias, true
	switch {
	case err != nil || c.IsPlaceholder():
		return c, err
	case a.Missing || c.CAS != a.CAS: // the wrapper has not seen this value
		f.abandon(ctx, c.Attempt)
		return claim{}, errAgain
	}
	c.Value, c.Flags = a.Value, a.Flags
	return c, nil
}
