package client

import (
	"context"
	"encoding/json"
	"fmt"
	"time"

	"weensydb/internal/clients/hook"
	"weensydb/internal/clients/recache"
)

// Fetch returns the value that is cached under key. If there is none, it calls load, and caches the
// result for ttl, where 0 means no expiry. Values are encoded as JSON unless [WithCodec] is given.
//
// Of all the callers that miss a key, in any process, one loads and the others wait. If load fails or
// panics, nothing is cached and the next caller loads. A caller that has waited for three loads
// runs its own, without caching it. Fetch returns load's error unchanged.
//
// If the key is deleted or set during the load, the loaded value is returned but not cached. So update
// the source first and delete the key afterwards. The cache then keeps no outdated value, unless the
// delete is lost, as it can be while a server of a [Fleet] is down or its members change.
//
// A value that cannot be stored, as in a full database, is returned without an error. An item that cannot
// be decoded is an error, and is left in place; see [LoadIfUndecodable] and [LoadIfDown]. During a load, key
// holds a placeholder. Reads outside Fetch take it for a missing item, but deletes remove it, and Add fails.
//
// When ctx ends, Fetch returns, but first waits for a running load, which must respect its context.
// After that, it allows the cache up to 20 ms more to store the value or to release the right to load.
// If the cache does not answer in time, Fetch gives up that right in the background.
//
// db may be a wrapper or a fake: see [Cache].
func Fetch[T any](ctx context.Context, db Cache, key string, ttl time.Duration, load func(context.Context) (T, error), options ...FetchOption) (T, error) {
	f := fetcher{db: db, key: key, ttl: ttl, timeout: defaultLoadTimeout, placeIn: placeIn}
	f.marshal, f.unmarshal = json.Marshal, json.Unmarshal
	for _, option := range options {
		option(&f)
	}
	var value, zero T
	decode := func(data []byte) error {
		value = zero // an earlier attempt may have filled a part
		if err := f.unmarshal(data, &value); err != nil {
			return &OpError{"Fetch", key, fmt.Errorf("decoding the cached value: %w", err)}
		}
		return nil
	}
	c, err := f.claim(ctx, decode)
	switch {
	case err != nil:
		return zero, err
	case !c.Won && f.isStale(c):
		f.report(ctx, "FetchStale", nil)
		return value, nil
	case !c.Won:
		f.report(ctx, "FetchHit", nil)
		return value, nil
	}

	var loaded *Item
	defer func() { f.settle(ctx, c, loaded) }()
	err = f.load(ctx, func(ctx context.Context) (err error) {
		value, err = load(ctx)
		return err
	})
	if err != nil {
		if !f.staleIfError || !c.hasValue() || decode(c.Value) != nil {
			return zero, err
		}
		f.report(ctx, "FetchStale", nil)
		return value, nil
	}
	data, err := f.marshal(&value)
	if err != nil {
		return zero, &OpError{"Fetch", key, fmt.Errorf("encoding the loaded value: %w", err)}
	}
	loaded = &Item{Key: key, Value: data, CAS: c.CAS}
	return value, nil
}

// A FetchOption configures [Fetch]. All callers should use the same options for a key.
type FetchOption func(*fetcher)

// WithCodec replaces json.Marshal and json.Unmarshal. Both functions receive a pointer to the value.
func WithCodec(marshal func(v any) ([]byte, error), unmarshal func(data []byte, v any) error) FetchOption {
	return func(f *fetcher) { f.marshal, f.unmarshal = marshal, unmarshal }
}

// ServeStale keeps a value for d, rounded up to a second, after its TTL. In that time one caller reloads
// it, and the others get the old value instead of waiting. If that caller's process dies, each process
// that has seen the reload last for longer than [LoadTimeout] may start another.
//
// d is limited to a year. With a wrapper or a fake, one caller in each process reloads.
func ServeStale(d time.Duration) FetchOption {
	return func(f *fetcher) { f.stale = min(wholeSeconds(d), maxStale) }
}

// StaleIfError returns the old value instead of the loader's error when a reload under [ServeStale]
// fails. The value's life is not extended, and the next caller tries again.
func StaleIfError() FetchOption {
	return func(f *fetcher) { f.staleIfError = true }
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

// LoadIfDown calls the loader, without caching its result, if the cache fails or does not answer a request
// within timeout. Every caller then loads, so the source must be able to bear that. [ErrKey], [ErrAuth],
// [ErrDenied] and [ErrClosed] remain errors, as does a server without the meta protocol. So does the error
// of a wrapper or a fake that has read nothing, unless it is an [*OpError], a network error or a timeout.
//
// Choose a timeout that leaves the loader enough of the context's time. With 0, a [Client] waits for
// Config.Timeout. A [Fleet] needs no option to bypass a server that it knows to be down.
// To start a program during an outage, also set Config.LazyConnect.
func LoadIfDown(timeout time.Duration) FetchOption {
	return func(f *fetcher) { f.loadIfDown, f.requestTimeout = true, timeout }
}

// LoadIfUndecodable deletes an item that cannot be decoded, and treats it as a miss.
func LoadIfUndecodable() FetchOption {
	return func(f *fetcher) { f.loadIfUndecodable = true }
}

// WithHook reports the outcome of a Fetch to h, which may also be the Config.Hook that sees its requests.
// The operations are:
//
//   - FetchHit: a fresh value is returned from the cache, possibly after another caller's load.
//   - FetchStale: an old value is returned, during another caller's reload or because of [StaleIfError].
//   - FetchMiss: the loader runs. The operation lasts as long as the loader, and ends with its error.
//   - FetchError: the cache could not be read or written, or an item could not be decoded, and Fetch
//     does not return that error. The operation ends with it.
func WithHook(h Hook) FetchOption {
	return func(f *fetcher) { f.hook = h }
}

const (
	defaultLoadTimeout = 10 * time.Second

	// maxStale keeps the expiry of an item within memcached's range, which ends in 2038. Only its expiry
	// shows when an item is due for a reload.
	maxStale = 365 * 24 * time.Hour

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
	requestTimeout      time.Duration // 0: none
	marshal             func(any) ([]byte, error)
	unmarshal           func([]byte, any) error
	hook                Hook
	awaited             uint64 // the token of the last placeholder that this caller has waited for

	placeIn func(Cache, string) (recache.Place, bool) // tests substitute a model

	loadIfDown, loadIfUndecodable, staleIfError bool
}

func (f *fetcher) load(ctx context.Context, load func(context.Context) error) (err error) {
	defer hook.Start(ctx, f.hook, "FetchMiss", f.key).End(&err)
	ctx, cancel := context.WithTimeout(ctx, f.timeout)
	defer cancel()
	return load(ctx)
}

func (f *fetcher) report(ctx context.Context, op string, err error) {
	hook.Start(ctx, f.hook, op, f.key).End(&err)
}

// limit applies the timeout of LoadIfDown.
func (f *fetcher) limit(ctx context.Context) (context.Context, context.CancelFunc) {
	if f.requestTimeout <= 0 {
		return ctx, func() {}
	}
	return context.WithTimeout(ctx, f.requestTimeout)
}
