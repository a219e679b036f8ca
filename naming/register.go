package naming

import (
	"cmp"
	"context"
	"sync"
	"sync/atomic"
	"time"

	"weensydb/internal/base/chans"
	"weensydb/internal/clients/lowlevel"
	"weensydb/internal/clients/registry"
	"weensydb/internal/wire"
)

// A Registration keeps an endpoint registered until Deregister is called or the database is closed.
// It renews the lease after a third of its TTL, and registers again if the lease has expired, as it
// may during an outage. Its methods are safe for concurrent use.
type Registration struct {
	load    atomic.Uint32
	changed chan struct{} // the load
	err     atomic.Pointer[error]

	stop    context.CancelFunc
	stopped chan struct{} // closed when keep has returned, which owns the lease until then

	mu    sync.Mutex
	lease registry.Lease
	ended bool
}

// writer adapts a DB to registry.Writer.
type writer struct{ DB }

func (w writer) Coordinate(ctx, patience context.Context, r *wire.Coordination) (lowlevel.Answer, error) {
	return w.Coordinator().Coordinate(ctx, patience, r)
}

// Register adds an endpoint to a service. The context covers only the first registration.
//
// If the address is still registered, as after a restart of the server, Register takes that lease
// over. This needs the read right too; without it, Register waits for the old lease to end.
func Register(ctx context.Context, db DB, name string, e Endpoint) (*Registration, error) {
	e.TTL = cmp.Or(e.TTL, registry.DefaultTTL)
	r := &Registration{changed: make(chan struct{}, 1), stopped: make(chan struct{})}
	r.lease = registry.Lease{DB: writer{db}, Name: name, Endpoint: registry.Endpoint(e)}
	if err := r.lease.Renew(ctx); err != nil {
		return nil, err
	}
	r.load.Store(e.Load)
	ctx, r.stop = context.WithCancel(db.Coordinator().Life())
	go r.keep(ctx)
	return r, nil
}

// SetLoad changes the endpoint's load. It does not block, and may be called for every request: the
// latest value is stored at most four times a second.
func (r *Registration) SetLoad(load uint32) {
	if r.load.Swap(load) != load {
		chans.Signal(r.changed)
	}
}

// Err returns the error of the latest renewal, or nil if that has succeeded. Renewals continue after an error.
func (r *Registration) Err() error {
	if err := r.err.Load(); err != nil {
		return *err
	}
	return nil
}

// Deregister stops the renewals and removes the endpoint. If it fails, the lease still expires.
func (r *Registration) Deregister(ctx context.Context) error {
	r.stop()
	select {
	case <-r.stopped:
	case <-ctx.Done():
		return ctx.Err()
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.ended { // another process may have registered the address since
		return nil
	}
	err := r.lease.End(ctx)
	r.ended = err == nil
	return err
}

// loadInterval is the minimum time between two reports of the load.
const loadInterval = 250 * time.Millisecond

// keep renews the lease until ctx ends.
func (r *Registration) keep(ctx context.Context) {
	defer close(r.stopped)
	interval := r.lease.TTL / 3
	for r.await(ctx, interval) {
		r.lease.Load = r.load.Load()
		// Deregister does not interrupt an attempt, which could then take effect after it.
		attempt, cancel := context.WithTimeout(context.WithoutCancel(ctx), min(max(r.lease.TTL/3, time.Second), maxAttempt))
		err := r.lease.Renew(attempt)
		cancel()
		r.err.Store(&err)
		if interval = r.lease.TTL / 3; err != nil {
			interval = min(r.lease.TTL/10, time.Second)
		}
	}
}

// maxAttempt limits one renewal, and so how long Deregister waits for it.
const maxAttempt = 3 * time.Second

// await waits for the next renewal or report of the load, and reports whether ctx goes on.
func (r *Registration) await(ctx context.Context, interval time.Duration) bool {
	renew, quiet := time.After(interval), time.After(loadInterval)
	var changed chan struct{}
	for {
		select {
		case <-quiet:
			changed = r.changed
		case <-changed:
			if r.load.Load() != r.lease.Load {
				return ctx.Err() == nil
			}
		case <-renew:
			return ctx.Err() == nil
		case <-ctx.Done():
			return false
		}
	}
}
