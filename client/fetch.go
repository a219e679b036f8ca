package client

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"time"

	"weensydb/internal/handshake"
	"weensydb/internal/recache"
)

// Fetch returns the value that is cached under key. If there is none, it calls load, and caches the
// result for ttl, where 0 means no expiry. Values are encoded as JSON unless [WithCodec] is given.
//
// Of all the callers that miss a key, in any process, one loads and the others wait. If load fails or
// panics, nothing is cached and the next caller loads. A caller that has waited for three loads
// runs its own, without caching it. Fetch returns load's error unchanged.
//
// If the key is deleted or set during the load, the loaded value is returned but not cached. So update
// the source first and delete the key afterwards, and the cache never keeps an outdated value.
//
// A value that cannot be stored, as in a full database, is returned without an error. An item that cannot
// be decoded is an error, and is left in place. During a load, Get sees an empty item under key.
func Fetch[T any](ctx context.Context, db Cache, key string, ttl time.Duration, load func(context.Context) (T, error), options ...FetchOption) (T, error) {
	f := fetcher{db: db, key: key, ttl: ttl, timeout: defaultLoadTimeout, marshal: json.Marshal, unmarshal: json.Unmarshal}
	for _, option := range options {
		option(&f)
	}
	var value, zero T
	claim, err := f.claim(ctx)
	if err != nil {
		return zero, err
	}
	if !claim.Won {
		if err := f.unmarshal(claim.Value, &value); err != nil {
			return zero, &OpError{"Fetch", key, fmt.Errorf("decoding the cached value: %w", err)}
		}
		return value, nil
	}

	settled := claim.CAS == 0 // there is no placeholder to replace
	defer func() {
		if !settled {
			f.release(ctx, claim)
		}
	}()
	loading, cancel := context.WithTimeout(ctx, f.timeout)
	defer cancel()
	if value, err = load(loading); err != nil {
		return zero, err
	}
	data, err := f.marshal(&value)
	if err != nil {
		return zero, &OpError{"Fetch", key, fmt.Errorf("encoding the loaded value: %w", err)}
	}
	settled = settled || f.store(ctx, claim, data)
	return value, nil
}

// A FetchOption configures [Fetch]. All callers should use the same options for a key.
type FetchOption func(*fetcher)

// WithCodec replaces json.Marshal and json.Unmarshal. Both functions receive a pointer to the value.
func WithCodec(marshal func(v any) ([]byte, error), unmarshal func(data []byte, v any) error) FetchOption {
	return func(f *fetcher) { f.marshal, f.unmarshal = marshal, unmarshal }
}

// ServeStale keeps a value for d, rounded up to a second, after its TTL. In that time one caller reloads
// it, and the others get the old value instead of waiting. If that caller's process dies, they get it
// for the rest of d.
func ServeStale(d time.Duration) FetchOption {
	return func(f *fetcher) { f.stale = wholeSeconds(d) }
}

// LoadTimeout limits the context that load receives. If the loader's process dies, a waiting caller takes
// over shortly after this time. The default, also for 0, is 10 s.
func LoadTimeout(d time.Duration) FetchOption {
	return func(f *fetcher) {
		if d > 0 {
			f.timeout = d
		}
	}
}

const (
	defaultLoadTimeout = 10 * time.Second

	// maxAwaitedLoads keeps the callers of a value that cannot be cached from loading one at a time.
	maxAwaitedLoads = 3

	// emptyValue is the flag that distinguishes an empty encoding from a placeholder.
	emptyValue = 1 << 30

	// century limits durations, so that their sums cannot overflow.
	century = 100 * 365 * 24 * time.Hour
)

// wholeSeconds rounds d up.
func wholeSeconds(d time.Duration) time.Duration {
	return (min(max(d, 0), century) + time.Second - 1).Truncate(time.Second)
}

// A fetcher is the part of a Fetch that does not depend on the type of the value.
type fetcher struct {
	db                  Cache
	key                 string
	ttl, stale, timeout time.Duration
	marshal             func(any) ([]byte, error)
	unmarshal           func([]byte, any) error
}

func isPlaceholder(r recache.Reply) bool {
	return (r.Won || r.Lost) && len(r.Value) == 0 && r.Flags != emptyValue
}

// claim waits until there is a value, or this caller must load it.
func (f *fetcher) claim(ctx context.Context) (recache.Reply, error) {
	lease := wholeSeconds(f.timeout) + time.Second // memcached's clock can expire an item a second early
	uncached, began := recache.Reply{Marks: recache.Marks{Won: true}}, time.Now()
	loads, awaited := 0, uint64(0) // how many placeholders it has seen, and the token of the last
	for retry := handshake.NewBackoff(firstRetry, maxRetry); ctx.Err() == nil; retry.Pause(ctx) {
		r, err := f.ask(ctx, recache.Request{Op: recache.Claim, TTL: lease, Early: f.stale})
		switch {
		case errors.Is(err, ErrNoMemory), errors.Is(err, ErrNoDisk), errors.Is(err, ErrNotFound): // no placeholder could be stored
			return uncached, nil
		case err != nil:
			return r, err
		case r.Stale && (r.TTL < 0 || r.TTL > max(lease, f.stale)+time.Second):
			// Another client has invalidated it. The winner may die, or be a plain Get, so limit its life.
			_, err := f.ask(ctx, recache.Request{Op: recache.Reopen, CAS: r.CAS, TTL: lease})
			if err != nil && !overtaken(err) {
				return r, err
			}
		case r.Won || !isPlaceholder(r):
			return r, nil
		case r.CAS != awaited && loads == maxAwaitedLoads, time.Since(began)/maxAwaitedLoads > lease:
			return uncached, nil
		case r.CAS != awaited:
			loads, awaited = loads+1, r.CAS
		}
	}
	return recache.Reply{}, &OpError{"Fetch", f.key, ctx.Err()}
}

// overtaken reports whether a request has failed because the item was changed or deleted.
func overtaken(err error) bool { return errors.Is(err, ErrExists) || errors.Is(err, ErrNotFound) }

// store caches data, and reports whether the claim has ended.
func (f *fetcher) store(ctx context.Context, claim recache.Reply, data []byte) bool {
	r := recache.Request{Op: recache.Store, CAS: claim.CAS, Value: data, TTL: f.ttl}
	if f.ttl > 0 {
		r.TTL = min(f.ttl, century) + f.stale
	}
	if len(data) == 0 {
		r.Flags = emptyValue
	}
	_, err := f.ask(ctx, r)
	return err == nil || overtaken(err)
}

// release lets the next caller load.
func (f *fetcher) release(ctx context.Context, claim recache.Reply) {
	r := recache.Request{Op: recache.Reopen, CAS: claim.CAS}
	if isPlaceholder(claim) {
		r.Op, r.TTL = recache.Store, -1
	}
	f.ask(ctx, r) // after an error, the claim expires
}

// ask briefly outlasts ctx, because an abandoned claim would block the other callers until it expires.
func (f *fetcher) ask(ctx context.Context, r recache.Request) (recache.Reply, error) {
	if r.Key = f.key; ctx.Done() == nil {
		return f.db.Recache(ctx, r)
	}
	longer, cancel := prolong(ctx)
	defer cancel()
	reply, err := f.db.Recache(longer, r)
	if err != nil && longer.Err() != nil {
		err = &OpError{"Fetch", f.key, ctx.Err()}
	}
	return reply, err
}
