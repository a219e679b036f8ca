package client

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"weensydb/internal/clients/recache"
)

// maxGets limits the calls of Get for one claim.
const maxGets = 4

var (
	// errUncacheable matches ErrNotFound, so that Fetch loads the value without caching it.
	errUncacheable = fmt.Errorf("%w, and cannot be cached through this wrapper (see client.Cache)", ErrNotFound)

	errLoop = errors.New("a wrapper passes itself to Fetch, instead of the Cache that it embeds")
)

// A plainClaim makes one claim through the methods of a wrapper or a fake. After a miss, Add stores a
// placeholder, Get reads its token, and CompareAndSwap replaces it by the value.
type plainClaim struct {
	*fetcher
	flags    uint32            // of the placeholder
	add      *recache.Accesses // what Add has done; nil before it is called
	added    bool              // Add has stored a placeholder, or may have
	reads    []string          // the keys that Get has read
	hit      *recache.Hit      // the origin of the item that Get has returned, if that is known
	refused  bool              // Get has returned an error of the wrapper
	itemKey  string            // Item.Key of the placeholder, as Get has returned it
	verified bool              // Get and Add use the same item, so a value may be stored in it
}

// readPlain makes one claim. If the wrapper cannot read the placeholder, it tries one with other flags.
func (f *fetcher) readPlain(ctx context.Context) (claim, error) {
	p := &plainClaim{fetcher: f, flags: recache.Placeholder}
	c, err := p.claim(ctx)
	if err != nil && p.added && p.refused {
		p = &plainClaim{fetcher: f, flags: recache.HighPlaceholder}
		return p.claim(ctx)
	}
	return c, err
}

func (p *plainClaim) place() recache.Place { return recache.Place{Key: p.key, Execute: p.execute} }

// claim calls Get and Add until it has a value, a load to wait for, or an item that is safe to replace.
func (p *plainClaim) claim(ctx context.Context) (c claim, err error) {
	var reload claim // an old value that this caller has to replace
	defer func() {
		if reload.Won && c.CAS != reload.CAS {
			reloads.Forget(p.key, reload.CAS)
		}
		if p.added && !(c.Won && c.IsPlaceholder()) {
			p.withdraw(ctx, err == nil || isMiss(err))
		}
	}()
	for gets := 1; ; gets++ {
		c, err = p.get(ctx)
		switch {
		case isMiss(err):
		case err != nil:
			return claim{}, err
		case c.IsPlaceholder():
			c.Won = c.Won || p.added
			isNew := c.CAS != p.awaited // only a placeholder that lasts can be an outdated copy
			if !c.Won && (isNew || p.isOriginal(ctx, c)) {
				return c, nil
			}
		case !c.Stale && !p.isDue(c):
			return c, nil
		default: // the methods cannot mark an item, so one caller in each process reloads it
			first, overdue := reloads.Observe(p.key, c.CAS, p.lease())
			c.Won = first || overdue || (reload.Won && reload.CAS == c.CAS)
			if !c.Won {
				c.Lost = true
				return c, nil
			}
			reload = c
		}
		p.verified = c.Won && p.isOriginal(ctx, c) && p.add.Explains(p.reads)
		switch {
		case p.verified, gets == maxGets && c.hasValue():
			return c, nil
		case gets == maxGets:
			return p.giveUp(ctx, err)
		case !p.added: // before a reload too, where it fails but shows its key
			if err := p.addPlaceholder(ctx); err != nil {
				return claim{}, err
			}
			replacedAnother := p.added && c.IsPlaceholder() && p.isOriginal(ctx, c)
			if replacedAnother && slices.Contains(p.reads, p.key) {
				c.Won = false // start again, because only a miss shows which other keys Get reads
				return c, nil
			}
		}
	}
}

// giveUp lets the caller load without caching, unless Add has met the placeholder of another caller.
func (p *plainClaim) giveUp(ctx context.Context, cause error) (claim, error) {
	if !p.added && p.add.Explains(p.reads) {
		for _, w := range p.add.Writes {
			if c, err := p.peek(ctx, w.Place); err == nil && c.IsPlaceholder() && !c.Won {
				return c, nil
			}
		}
	}
	return claim{}, p.uncacheable(cause)
}

func (p *plainClaim) uncacheable(cause error) error {
	if errors.Is(cause, errUncacheable) {
		return cause
	}
	return &OpError{"Fetch", p.key, errors.Join(errUncacheable, cause)}
}

// call runs a method of the wrapper.
func (p *plainClaim) call(ctx context.Context, method func(context.Context) error) (_ recache.Accesses, err error) {
	ctx, cancel := p.limit(ctx)
	defer cancel()
	seen, looped := recache.Record(ctx, func(ctx context.Context) { err = method(ctx) })
	if looped {
		err = &OpError{"Fetch", p.key, errLoop}
	}
	return seen, err
}

// get returns a value, a placeholder or an error. An item that the wrapper refuses is a miss.
func (p *plainClaim) get(ctx context.Context) (claim, error) {
	var item Item
	seen, err := p.call(ctx, func(ctx context.Context) (err error) {
		item, err = p.db.Get(ctx, p.key)
		return err
	})
	p.noteReads(seen.Reads)
	hasRead := len(seen.Reads) > 0 || p.add != nil // an earlier Get has then missed
	p.refused = err != nil && hasRead && !isFailure(err)
	if p.refused {
		err = p.uncacheable(err)
	}
	if err != nil {
		return claim{}, err
	}

	c := claim{p.place(), recache.Result{Value: item.Value, Flags: item.Flags, CAS: item.CAS, TTL: -1}}
	if !item.Expiry.IsZero() {
		c.TTL = max(time.Until(item.Expiry), 0)
	}
	p.hit = nil
	if i := slices.IndexFunc(seen.Hits, func(h recache.Hit) bool { return h.CAS == item.CAS }); i >= 0 {
		p.hit = &seen.Hits[i]
	}
	blank := len(item.Value) == 0 && item.Flags != recache.EmptyValue
	shortLived := c.TTL >= 0 && c.TTL <= p.lease()+time.Second
	switch {
	case c.IsPlaceholder(), blank && (shortLived || p.added): // a server's own placeholder has no flags
		c.Lost, p.itemKey = true, item.Key
		c.Won = wasRemoved(item) // a fake may never expire items
	case blank: // it may be a placeholder whose flags and expiry the wrapper has dropped
		return claim{}, ErrNotFound
	case p.hit != nil && p.hit.Stale:
		c.Stale, c.TTL = true, 0
	}
	return c, nil
}

// noteReads adds the keys of one Get. It drops those that an earlier Get has read after the last of them, since
// they were fallbacks for a missing item. The unchanged key belongs to no tenant, so it may have no fallbacks.
func (p *plainClaim) noteReads(keys []string) {
	if len(keys) > 0 && !slices.Contains(keys, p.key) {
		if i := slices.Index(p.reads, keys[len(keys)-1]); i >= 0 {
			p.reads = p.reads[:i]
		}
	}
	p.reads = append(p.reads, keys...)
}

func (p *plainClaim) addPlaceholder(ctx context.Context) error {
	seen, err := p.call(ctx, func(ctx context.Context) error {
		return p.db.Add(ctx, p.key, nil, TTL(p.lease()), Flags(p.flags))
	})
	p.add = &seen
	p.added = mayHaveStored(err) || len(storedPlaces(seen)) > 0
	switch {
	case err == nil, errors.Is(err, ErrNotStored):
		return nil
	case isFailure(err):
		return err
	}
	return p.uncacheable(err)
}

func mayHaveStored(err error) bool { return err == nil || errors.Is(err, ErrUnknownOutcome) }

func storedPlaces(seen recache.Accesses) (places []recache.Place) {
	for _, w := range seen.Writes {
		if mayHaveStored(w.Err) {
			places = append(places, w.Place)
		}
	}
	return places
}

// isOriginal reports whether c is known to be the item where Add writes, and not a copy that the wrapper has kept.
func (p *plainClaim) isOriginal(ctx context.Context, c claim) bool {
	hasItem := func(w recache.Write) bool {
		if p.hit != nil && p.hit.Cache == w.Background {
			return true
		}
		stored, err := p.peek(ctx, w.Place)
		return err == nil && stored.CAS == c.CAS
	}
	return p.add != nil && (len(p.add.Writes) == 0 || slices.ContainsFunc(p.add.Writes, hasItem))
}

// withdraw removes the placeholder of an Add that has not led to a claim. The wrapper may be unable to reach it.
func (p *plainClaim) withdraw(ctx context.Context, responsive bool) {
	places := storedPlaces(*p.add)
	if len(p.add.Writes) == 0 {
		own := &plainClaim{fetcher: p.fetcher, add: p.add, added: true} // it may run in the background
		places = append(places, own.place())
	}
	for _, place := range places {
		if !responsive {
			p.abandon(ctx, claim{place, recache.Result{Late: recache.Deliver()}})
		} else if c, err := p.peek(ctx, place); err == nil && c.IsPlaceholder() {
			c.Won = true
			p.settle(ctx, c, nil)
		}
	}
}

// execute performs the steps that follow a claim.
func (p *plainClaim) execute(ctx context.Context, r recache.Step) (recache.Result, error) {
	switch r.Op {
	case recache.Peek:
		c, err := p.get(ctx)
		return c.Result, err
	case recache.Store:
		return recache.Result{}, p.swap(ctx, r)
	}
	reloads.Forget(r.Key, r.CAS)
	return recache.Result{}, nil
}

// swap stores a value, or removes an item.
func (p *plainClaim) swap(ctx context.Context, r recache.Step) error {
	var placeholders []recache.Place
	if p.added {
		placeholders = storedPlaces(*p.add)
	}
	removePlaceholders := func() (err error) {
		for _, place := range placeholders {
			err = errors.Join(err, claim{place, recache.Result{CAS: r.CAS}}.send(ctx, remove))
		}
		return err
	}
	switch {
	case r.TTL < 0 && len(placeholders) > 0: // directly, because the wrapper may change or refuse the expiry
		return removePlaceholders()
	case r.TTL >= 0 && !p.verified:
		err := p.uncacheable(nil)
		p.report(ctx, "FetchError", err)
		return err
	}
	item := Item{Key: p.key, Value: r.Value, Flags: r.Flags, CAS: r.CAS, Expiry: expiryAfter(r.TTL)}
	swap := func(ctx context.Context) error { return p.db.CompareAndSwap(ctx, item) }
	seen, err := p.call(ctx, swap)
	if overtaken(err) && p.itemKey != "" && p.itemKey != p.key { // the wrapper may expect its own Item.Key back
		item.Key = p.itemKey
		seen, err = p.call(ctx, swap)
	}
	ended := err == nil || overtaken(err)
	if ended && len(storedPlaces(seen)) == 0 { // the wrapper may have dropped the value, or sent it elsewhere
		return cmp.Or(removePlaceholders(), err)
	}
	return err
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

// wasRemoved reports whether an item was stored with a negative TTL, whose expiry is in 1970. The limit allows
// for a wrapper that adds jitter, and is a fixed date because a fake may have its own clock.
func wasRemoved(item Item) bool {
	return !item.Expiry.IsZero() && item.Expiry.Year() < 1990
}
