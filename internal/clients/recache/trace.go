package recache

import (
	"context"
	"slices"
	"sync"
	"sync/atomic"
)

// A Trace records what one method of a wrapper has done to the caches below it. Like a trace of net/http, it
// travels in the context and changes no request, but reads return placeholders only to a caller that has one.
// The methods that record accept a nil Trace.
type Trace struct {
	depth  int          // the number of traced calls that enclose this one
	looped *atomic.Bool // shared with those calls

	mu   sync.Mutex // guards seen, because a wrapper may use goroutines
	seen Accesses
}

// Accesses is the content of a Trace.
type Accesses struct {
	Reads  []string // keys
	Writes []Write
	Hits   []Hit
}

// A Hit is an item that a read has found.
type Hit struct {
	Cache *Background // identifies the cache, as in Place
	CAS   uint64
	Stale bool // the item is marked stale
}

// A Write is an Add or a CompareAndSwap, with its result.
type Write struct {
	Place
	Err error
}

type traceKey struct{}

// maxDepth is the depth at which nested calls of Fetch count as endless recursion.
const maxDepth = 16

// Record calls method with a new Trace. If the method and Fetch keep calling each other, looped is true here and
// in all enclosing calls of Record.
func Record(ctx context.Context, method func(context.Context)) (seen Accesses, looped bool) {
	t := &Trace{looped: new(atomic.Bool)}
	if outer := TraceOf(ctx); outer != nil {
		t.depth, t.looped = outer.depth+1, outer.looped
	}
	if t.depth == maxDepth {
		t.looped.Store(true)
	}
	if !t.looped.Load() {
		method(context.WithValue(ctx, traceKey{}, t))
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.seen, t.looped.Load()
}

// TraceOf returns the Trace of ctx, or nil.
func TraceOf(ctx context.Context) *Trace {
	t, _ := ctx.Value(traceKey{}).(*Trace)
	return t
}

// Read records an attempt to read keys.
func (t *Trace) Read(keys ...string) {
	t.update(func(a *Accesses) { a.Reads = append(a.Reads, keys...) })
}

// Found records the result of a read.
func (t *Trace) Found(h Hit) {
	t.update(func(a *Accesses) { a.Hits = append(a.Hits, h) })
}

// Wrote records a write of key in the cache that has the method place.
func (t *Trace) Wrote(place func(key string) Place, key string, err error) {
	t.update(func(a *Accesses) { a.Writes = append(a.Writes, Write{place(key), err}) })
}

func (t *Trace) update(change func(*Accesses)) {
	if t != nil {
		t.mu.Lock()
		defer t.mu.Unlock()
		change(&t.seen)
	}
}

// Explains reports whether a Get that has read these keys uses the same item as the Add that a describes. Any
// other key must be one that Add has also read, such as the version of a namespace. Otherwise that key may be a
// tenant's own, and the item a fallback that all tenants share.
func (a Accesses) Explains(reads []string) bool {
	if len(reads) == 0 {
		return len(a.Writes) == 0 // a fake, about which nothing is known
	}
	return slices.ContainsFunc(a.Writes, func(w Write) bool {
		auxiliary := a.Reads
		if slices.Contains(a.Reads, w.Key) { // Add has called Get, so its reads may include the tenant's key
			auxiliary = nil
		}
		isForeign := func(key string) bool { return key != w.Key && !slices.Contains(auxiliary, key) }
		return slices.Contains(reads, w.Key) && !slices.ContainsFunc(reads, isForeign)
	})
}
