package recache

import (
	"context"
	"reflect"
	"strings"
	"sync"
	"time"

	"weensydb/internal/backend/errs"
)

// A Route carries one request from Fetch to the cache below any wrappers. A wrapper overrides only the
// ordinary methods, so Fetch calls Get or CompareAndSwap with the Route in the context. The cache at the
// bottom executes the request in place of that method, with the key and value that it was given:
//
//	Fetch          Get(route, "k")      CompareAndSwap(route, "k", value)
//	wrapper        Get(route, "a:k")    CompareAndSwap(route, "a:k", encrypted)
//	client or DB   Claim "a:k"          Store "a:k", encrypted
//
// A wrapper may use the context for other keys too, such as the version of a namespace. So a Route
// applies only to keys that end with that of the request.
type Route struct {
	context.Context
	request Request
	cache   reflect.Type // for a Claim: of the value whose Get was called
	claim   *Attempt     // for a Store: the Claim that it completes
	expiry  time.Time    // for a Store: request.TTL as it was passed to the wrapper

	mu       sync.Mutex // guards the rest; a wrapper may use goroutines
	attempts []Attempt
	first    [1]Attempt // space for attempts
	ended    bool
	looped   bool // see Loops
}

// An Attempt is a request that has reached a cache.
type Attempt struct {
	Reply
	Err     error
	Key     string // as that cache knows it
	Execute Executor
}

type routeKey struct{}

// Value implements context.Context.
func (r *Route) Value(key any) any {
	if key == (routeKey{}) {
		return r
	}
	return r.Context.Value(key)
}

// RouteClaim calls get, the method of a type, with a Route for the Claim r. It returns what has reached
// a cache, and whether Loops has found a loop.
func RouteClaim(ctx context.Context, r Request, cache reflect.Type, get func(context.Context)) (attempts []Attempt, looped bool) {
	route := &Route{Context: ctx, request: r, cache: cache}
	get(route)
	attempts = route.end()
	return attempts, route.looped
}

// Loops reports whether a Fetch on a type of cache is called by the Get of that type, on behalf of another
// Fetch. Each would call the other without end.
func Loops(ctx context.Context, cache reflect.Type) bool {
	r, _ := ctx.Value(routeKey{}).(*Route)
	if r == nil || r.cache != cache {
		return false
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.ended {
		return false
	}
	r.looped = true
	return true
}

// RouteStore is RouteClaim for the Store that completes claim. swap must pass on expiry, which is r.TTL as a time.
func RouteStore(ctx context.Context, r Request, claim Attempt, expiry time.Time, swap func(context.Context)) []Attempt {
	route := &Route{Context: ctx, request: r, claim: &claim, expiry: expiry}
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

// ClaimRoute returns the Route whose Claim replaces a Get of key, or nil.
func ClaimRoute(ctx context.Context, key string) *Route {
	if r := routeFor(ctx, Claim); r != nil && strings.HasSuffix(key, r.request.Key) {
		return r
	}
	return nil
}

// StoreRoute returns the Route whose Store replaces a CompareAndSwap of key, or nil. key is unchanged
// if the wrapper does not override that method.
func StoreRoute(ctx context.Context, key string, cas uint64) *Route {
	r := routeFor(ctx, Store)
	if r != nil && cas == r.claim.CAS && (key == r.claim.Key || key == r.request.Key) {
		return r
	}
	return nil
}

// Claim claims key. To the wrappers, a placeholder is a missing item.
func (r *Route) Claim(ctx context.Context, key string, execute Executor) (Reply, error) {
	request := r.request
	request.Key = key
	reply, err := r.execute(ctx, request, execute)
	if err == nil && reply.IsPlaceholder() {
		err = errs.ErrNotFound
	}
	if err != nil {
		return Reply{TTL: -1}, err
	}
	return reply, nil
}

// Store stores an item under the key that was claimed.
func (r *Route) Store(ctx context.Context, value []byte, flags uint32, expiry time.Time) error {
	request := r.request
	request.Key, request.Value, request.Flags = r.claim.Key, value, flags
	switch {
	case expiry.Equal(r.expiry): // a TTL does not depend on the client's clock
	case expiry.IsZero():
		request.TTL = 0
	default:
		request.TTL = max(time.Until(expiry), 1)
	}
	_, err := r.execute(ctx, request, r.claim.Execute)
	return err
}

func (r *Route) execute(ctx context.Context, request Request, execute Executor) (Reply, error) {
	// A hook may use the cache, so it must not get the Route.
	if ctx == context.Context(r) {
		ctx = r.Context
	} else {
		ctx = context.WithValue(ctx, routeKey{}, nil)
	}
	reply, err := execute(ctx, request)
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.attempts == nil {
		r.attempts = r.first[:0]
	}
	r.attempts = append(r.attempts, Attempt{reply, err, request.Key, execute})
	return reply, err
}
