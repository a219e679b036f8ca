package client

import (
	"bytes"
	"context"
	"errors"
	"slices"
	"strings"

	"weensydb/internal/recache"
)

// A wrapper's Get may read several places: a fallback that tenants share, or keys of its own, such as
// the version of a namespace. Fetch must write to none of those. So it asks CompareAndSwap where the
// wrapper writes, and claims that place if Get has read it. Wrappers for version 0.3.0 often leave
// CompareAndSwap alone. Then Fetch uses the place that Get has read if only one is possible, and
// otherwise caches nothing.

// errUnseen means that the wrapper's Get may have read the item where a recache.Route does not arrive.
var errUnseen = errors.New("no read of the item was seen")

// probeValue is valid JSON, in case a wrapper checks that.
const probeValue = "{}"

// probe calls CompareAndSwap with a token that cannot match, and returns where and as what that arrives.
func (f *fetcher) probe(ctx context.Context) (recache.Attempt, error) {
	item := Item{Key: f.key, Value: []byte(probeValue), Flags: recache.Placeholder, CAS: recache.NoCAS, Expiry: expiryAfter(-1)}
	r := recache.Step{Op: recache.Store, CAS: item.CAS}
	var err error
	writes := recache.RouteSwap(ctx, r, recache.Attempt{}, item.Expiry, func(ctx context.Context) { err = f.db.CompareAndSwap(ctx, item) })
	switch {
	case len(writes) > 0:
		return writes[0], nil
	case err == nil || overtaken(err):
		return recache.Attempt{}, errUnseen
	}
	return recache.Attempt{}, &OpError{"Fetch", f.key, errors.Join(errNoPlace, err)}
}

// locate returns the read of the place where the value belongs, and whether CompareAndSwap leaves values unchanged.
func (r *reader) locate(ctx context.Context, l *lookup) (a recache.Attempt, transparent bool, err error) {
	write, err := r.probe(ctx)
	if err != nil {
		return a, false, err
	}
	transparent = bytes.Equal(write.Value, []byte(probeValue)) && write.Flags == recache.Placeholder
	a, err = r.choose(l.reads, write.Place, l.err)
	onlyPrefixed := a.Alias == r.key && strings.HasSuffix(a.Key, r.key)
	switch {
	case err == nil && (a.Alias == "" || !a.Missing || onlyPrefixed):
		return a, transparent, nil
	case l.err == nil && !slices.ContainsFunc(l.reads, isVacant):
		return a, false, err
	case r.lookups == 1: // the wrapper may just have created its own keys
		return a, false, errAgain
	}

	// What the wrapper also reads for another key is its own.
	other := r.lookUp(ctx, "~"+r.key)
	reads := slices.DeleteFunc(slices.Clone(l.reads), func(a recache.Attempt) bool {
		return slices.ContainsFunc(other.reads, func(b recache.Attempt) bool { return a.Is(b.Place) })
	})
	a, err = r.choose(reads, write.Place, l.err)
	return a, transparent, err
}

// choose is locate for the given reads, after which Get has returned getErr.
func (f *fetcher) choose(reads []recache.Attempt, write recache.Place, getErr error) (recache.Attempt, error) {
	var possible []recache.Attempt
	for _, a := range reads {
		// After a miss under another key, the unchanged key may be a fallback that tenants share.
		fallback := a.Key == f.key && len(possible) > 0
		switch {
		case a.Is(write) && !fallback:
			return a, nil
		case a.Cache == write.Cache && (a.Is(write) || isVacant(a) || hasFailed(a) || isMarked(a)):
			possible = append(possible, a)
		}
	}
	if len(possible) == 0 {
		return recache.Attempt{}, errUnseen
	}
	a := possible[0]
	sameCache := !slices.ContainsFunc(reads, func(b recache.Attempt) bool { return b.Cache != a.Cache && isVacant(b) })
	if len(possible) > 1 || !sameCache || a.Missing && !recache.IsMiss(getErr) {
		return recache.Attempt{}, &OpError{"Fetch", f.key, errNoPlace}
	}
	a.Alias = write.Key
	return a, nil
}

// isMarked reports whether the flags of an item show that Fetch has stored it.
func isMarked(a recache.Attempt) bool {
	return a.Flags == recache.Redirected || a.Flags == recache.EmptyValue
}
