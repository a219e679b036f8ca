package registry

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"strconv"
	"time"

	"weensydb/client"
	"weensydb/internal/base/errs"
	"weensydb/internal/wire"
)

// A Lease is the registration of an endpoint. It belongs to the address, not to a process: a new
// Lease continues a registration that exists. It is not safe for concurrent use.
type Lease struct {
	DB   Writer
	Name string
	Endpoint

	fence uint64 // of the lock; 0 if it is not known
}

// loadGrace is how much longer than its lease the item with a load lasts.
const loadGrace = time.Minute

// maxAttempts ends a Renew whose lock another client keeps renewing or has queued for.
const maxAttempts = 4

// Renew registers the endpoint or renews its lease, and stores its load. If the endpoint is already
// registered and the user may not list locks, it waits for that lease to end.
func (l *Lease) Renew(ctx context.Context) error {
	if err := Check(l.Name, l.Endpoint); err != nil {
		return err
	}
	for attempt := 1; ; attempt++ {
		err := l.hold(ctx)
		if err == nil {
			return l.storeLoad(ctx)
		}
		if !errors.Is(err, client.ErrLost) && !errors.Is(err, client.ErrBusy) {
			return explain(err)
		}
		l.fence = 0 // the lease has ended, or another process has just taken it
		if attempt == maxAttempts {
			return errs.Detail(client.ErrBusy, fmt.Sprintf("another client is using the lock %s", l.key()))
		}
	}
}

// hold renews the lock if it is held, and otherwise takes it.
func (l *Lease) hold(ctx context.Context) error {
	r := &wire.Coordination{Op: wire.Renew, Names: []string{l.key()}, TTL: l.ttl().Milliseconds()}
	if err := l.findFence(ctx); errors.Is(err, client.ErrDenied) {
		r.Wait = r.TTL
	} else if err != nil {
		return err
	}
	if r.Number = l.fence; l.fence != 0 {
		_, err := l.DB.Coordinate(ctx, ctx, r)
		return err
	}
	if err := l.storeLoad(ctx); err != nil { // first, so that no resolver sees the endpoint without it
		return err
	}
	r.Op, r.ID = wire.Lock, rand.Text()
	a, err := l.DB.Coordinate(ctx, ctx, r)
	if err == nil {
		l.fence = a.Number
	}
	return err
}

// findFence looks up the fencing token of the lock, unless it is known.
func (l *Lease) findFence(ctx context.Context) error {
	if l.fence != 0 {
		return nil
	}
	held, err := l.DB.Locks(ctx, l.key())
	if err == nil && len(held) > 0 && held[0].Name == l.key() {
		l.fence = held[0].Fence
	}
	return err
}

func (l *Lease) storeLoad(ctx context.Context) error {
	return l.DB.Set(ctx, l.key(), strconv.AppendUint(nil, uint64(l.Load), 10), client.TTL(l.ttl()+loadGrace))
}

// End deregisters the endpoint. It succeeds if the endpoint is not registered.
func (l *Lease) End(ctx context.Context) error {
	if err := Check(l.Name, l.Endpoint); err != nil {
		return err
	}
	if err := l.findFence(ctx); err != nil {
		return explain(err)
	}
	if l.fence != 0 {
		_, err := l.DB.Coordinate(ctx, ctx, &wire.Coordination{Op: wire.Unlock, Names: []string{l.key()}, Number: l.fence})
		if err != nil && !errors.Is(err, client.ErrLost) {
			return err
		}
		l.fence = 0
	}
	if err := l.DB.Delete(ctx, l.key()); !errors.Is(err, client.ErrNotFound) {
		return err
	}
	return nil
}

func (l *Lease) key() string        { return Prefix(l.Name) + l.Addr }
func (l *Lease) ttl() time.Duration { return cmp.Or(l.TTL, DefaultTTL) }
