package recache

import (
	"context"
	"errors"
	"math"
	"reflect"
	"sync"
	"time"

	"weensydb/internal/backend/errs"
)

// A Route connects Fetch to the caches below any wrappers. A wrapper overrides only the ordinary
// methods, so Fetch calls Get or CompareAndSwap with the Route in the context. A cache at the bottom
// hands such a call to the Route, which records where it has arrived:
//
//	Fetch          Get("k")      CompareAndSwap("k", NoCAS)     CompareAndSwap("k", value)
//	wrapper        Get("a:k")    CompareAndSwap("a:k", NoCAS)   CompareAndSwap("a:k", encrypted)
//	client or DB   Peek "a:k"    nothing                        Store "a:k", encrypted
//
// A wrapper may read other keys and caches too, so a Get below it creates nothing. Only a cache that
// was itself passed to Fetch executes the Claim at once.
type Route struct {
	context.Context
	request Step
	cache   any       // for a Claim: the value whose Get was called
	claim   Attempt   // for a Store: the Claim that it completes
	expiry  time.Time // for a Store: request.TTL as it was passed to the wrapper

	mu       sync.Mutex // guards the rest; a wrapper may use goroutines
	attempts []Attempt
	first    [1]Attempt // space for attempts
	ended    bool
	looped   bool // see Loops
}

// NoCAS is a token that no item has. A routed CompareAndSwap with it is recorded, and not executed.
const NoCAS = math.MaxUint64

// A Place is a key in a cache.
type Place struct {
	Cache      any // a *Client, *Fleet or *DB, only for comparison
	Key        string
	Execute    Executor
	Background *Background
}

// Is reports whether p and q are the same key in the same cache.
func (p Place) Is(q Place) bool { return p.Cache == q.Cache && p.Key == q.Key }

// An Attempt is a request that has reached a cache.
type Attempt struct {
	Place
	Result
	Err     error
	Missing bool   // a Peek has found no item; Err is nil
	Direct  bool   // there is no wrapper, so it was the Claim
	Alias   string // if set, the key under which CompareAndSwap reaches the cache instead of Key
}

type routeKey struct{}

// Value implements context.Context.
func (r *Route) Value(key any) any {
	if key == (routeKey{}) {
		return r
	}
	return r.Context.Value(key)
}

// RouteGet calls get, the method of cache, with a Route for the Claim r. It returns what has reached
// a cache, and whether Loops has found a loop.
func RouteGet(ctx context.Context, r Step, cache any, get func(context.Context)) (attempts []Attempt, looped bool) {
	route := &Route{Context: ctx, request: r, cache: cache}
	get(route)
	attempts = route.end()
	return attempts, route.looped
}

// Loops reports whether a Fetch on a type of cache and the Get of that type call each other without end.
// One such call is no loop: a Get may fetch its tenant's prefix through another value of its type.
func Loops(ctx context.Context, cache any) bool {
	inner := callerOf(ctx, cache)
	if inner == nil {
		return false
	}
	outer := callerOf(inner.Context, cache)
	if outer != nil {
		outer.markLooped()
		inner.markLooped()
	}
	inner.mu.Lock()
	defer inner.mu.Unlock()
	return inner.looped
}

// callerOf returns the Route of ctx if it is waiting for a Get of the type of cache.
func callerOf(ctx context.Context, cache any) *Route {
	if r := GetRoute(ctx); r != nil && reflect.TypeOf(r.cache) == reflect.TypeOf(cache) {
		return r
	}
	return nil
}

func (r *Route) markLooped() {
	r.mu.Lock()
	defer r.mu.Unlock()
	if !r.ended {
		r.looped = true
	}
}

// RouteSwap is RouteGet for the Store that completes claim. swap must pass on expiry, which is r.TTL as a time.
func RouteSwap(ctx context.Context, r Step, claim Attempt, expiry time.Time, swap func(context.Context)) []Attempt {
	route := &Route{Context: ctx, request: r, claim: claim, expiry: expiry}
	swap(route)
	return route.end()
}

func (r *Route) end() []Attempt {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.ended = true
	return r.attempts
}

// routeFor returns the Route of ctx if it is for op, and its Fetch is still waiting for the result.
func routeFor(ctx context.Context, op Op) *Route {
	r, _ := ctx.Value(routeKey{}).(*Route)
	if r == nil || r.request.Op != op {
		return nil
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.ended {
		return nil
	}
	return r
}

// GetRoute returns the Route that takes over a Get, or nil.
func GetRoute(ctx context.Context) *Route { return routeFor(ctx, Claim) }

// SwapRoute returns the Route that takes over a CompareAndSwap of key in cache, or nil.
func SwapRoute(ctx context.Context, cache any, key string, cas uint64) *Route {
	r := routeFor(ctx, Store)
	if r == nil || cas != r.request.CAS {
		return nil
	}
	claimed := cache == r.claim.Cache && (key == r.claim.Key || key == r.claim.Alias)
	if claimed || cas == NoCAS {
		return r
	}
	return nil
}

// Get reads the item at p. To the wrappers, a placeholder is a missing item.
func (r *Route) Get(ctx context.Context, p Place) (Result, error) {
	a, request := Attempt{Place: p, Direct: p.Cache == r.cache}, r.request
	if !a.Direct {
		request = Step{Op: Peek, Key: p.Key}
	}
	reply, err := p.Execute(r.strip(ctx), request)
	if a.Missing = !a.Direct && IsMiss(err); !a.Missing {
		a.Result, a.Err = reply, err
	}
	r.record(a)
	if err == nil && reply.IsPlaceholder() {
		err = errs.ErrNotFound
	}
	if err != nil {
		return Result{TTL: -1}, err
	}
	if reply.Flags == Redirected {
		reply.Flags = 0
	}
	return reply, nil
}

// Swap stores an item, which was meant for p, under the key that was claimed.
func (r *Route) Swap(ctx context.Context, p Place, value []byte, flags uint32, expiry time.Time) error {
	request := r.request
	if request.CAS == NoCAS {
		r.record(Attempt{Place: p, Result: Result{Value: value, Flags: flags}})
		return errs.ErrExists
	}
	request.Key, request.Value, request.Flags = r.claim.Key, value, flags
	if p.Key != r.claim.Key && flags == 0 {
		request.Flags = Redirected
	}
	switch {
	case expiry.Equal(r.expiry): // a TTL does not depend on the client's clock
	case expiry.IsZero():
		request.TTL = 0
	default:
		request.TTL = max(time.Until(expiry), 1)
	}
	_, err := r.claim.Execute(r.strip(ctx), request)
	r.record(Attempt{Place: r.claim.Place, Err: err})
	return err
}

// strip removes the Route from ctx, because a hook may use the cache.
func (r *Route) strip(ctx context.Context) context.Context {
	if ctx == context.Context(r) {
		return r.Context
	}
	return context.WithValue(ctx, routeKey{}, nil)
}

func (r *Route) record(a Attempt) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.attempts == nil {
		r.attempts = r.first[:0]
	}
	r.attempts = append(r.attempts, a)
}

// ErrServerDown is client.ErrServerDown.
var ErrServerDown = errors.New("the server is down")

// IsMiss reports whether a cache has answered that it has no such item.
func IsMiss(err error) bool {
	return errors.Is(err, errs.ErrNotFound) && !errors.Is(err, ErrServerDown)
}
