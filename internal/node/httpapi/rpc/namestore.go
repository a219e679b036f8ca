package rpc

import (
	"context"
	"iter"
	"time"

	"weensydb/api"
	"weensydb/client"
	"weensydb/internal/backend"
	"weensydb/internal/backend/watch"
	"weensydb/internal/clients/lowlevel"
	"weensydb/internal/clients/registry"
	"weensydb/internal/storage/lock"
	"weensydb/internal/storage/store"
	"weensydb/internal/wire"
)

// A nameStore is the database of a call, for package registry. It checks no rights, because the
// handler has authorized the service: registering looks up a fencing token even for a user who
// may not read. Its methods, except for Watch, use the context of the call.
type nameStore struct {
	*call
	changed bool // a write has succeeded
}

// step runs f while the database is certain to stay open, as it is throughout a unary call.
func (n *nameStore) step(f func() error) error {
	if n.streaming {
		return n.entered(f)
	}
	return f()
}

func (n *nameStore) Locks(_ context.Context, prefix string) (held []client.HeldLock, err error) {
	return n.read(func(list registry.Pager) []client.HeldLock { return list(prefix, "", 0) })
}

// Release implements registry.Releaser.
func (n *nameStore) Release() { n.release() }

// LocksOfPage implements registry.PagedReader.
func (n *nameStore) LocksOfPage(prefix, after string, services int) ([]client.HeldLock, error) {
	return n.read(func(list registry.Pager) []client.HeldLock {
		return registry.LocksOfPage(list, prefix, after, services)
	})
}

// read returns the locks that f collects, once all that it has seen is stable.
func (n *nameStore) read(f func(registry.Pager) []client.HeldLock) (held []client.HeldLock, err error) {
	if err := n.needLog("name service"); err != nil {
		return nil, err
	}
	err = n.step(func() error {
		var barrier uint64
		var failed error
		held = f(func(prefix, after string, limit int) (page []client.HeldLock) {
			q := &backend.Query{Kind: backend.Locks, Range: lock.Range{Prefix: prefix, After: after, Limit: limit}}
			if err := n.ask(q); err != nil {
				failed = err
				return nil
			}
			barrier = max(barrier, q.Barrier)
			if err := n.reserve(replyCopies * q.AnswerBytes()); err != nil {
				failed = err
				return nil
			}
			for _, h := range q.Locks {
				page = append(page, client.HeldLock{Name: h.Name, Fence: h.Fence, TTL: time.Duration(h.Left) * time.Millisecond})
			}
			return page
		})
		if failed != nil {
			return failed
		}
		return n.await(barrier)
	})
	return held, err
}

func (n *nameStore) GetMulti(_ context.Context, keys ...string) (map[string]client.Item, error) {
	items := map[string]client.Item{}
	return items, n.step(func() error {
		for _, key := range keys {
			out, err := n.executeItem(store.Request{Op: store.Get, Key: []byte(key), Uncounted: true}, nil)
			if err == nil {
				items[key] = client.Item{Key: key, Value: out.Value}
			} else if api.FailureOf(err).GetReason() != api.Reason_REASON_NOT_FOUND {
				return err
			}
		}
		return nil
	})
}

// A stub is not loaded. It becomes the zero Change, which has the name resolved again.
var clientChangeKinds = [watch.Deferred + 1]client.ChangeKind{watch.Put: client.Stored, watch.Delete: client.Deleted, watch.Flush: client.Flushed}

// Watch runs beside the handler's goroutine, and so must not change the call.
func (n *nameStore) Watch(ctx context.Context, prefix string, _ ...client.WatchOption) iter.Seq2[client.Event, error] {
	return func(yield func(client.Event, error) bool) {
		for from, err := range n.watch(ctx, watch.Request{Key: []byte(prefix)}) {
			event := client.Event{Position: from.Position}
			for _, c := range from.Changes {
				event.Changes = append(event.Changes, client.Change{Kind: clientChangeKinds[c.Kind], Item: client.Item{Key: string(c.Key), Value: c.Value}})
			}
			if !yield(event, err) {
				return
			}
		}
	}
}

func (n *nameStore) Coordinate(_, _ context.Context, r *wire.Coordination) (lowlevel.Answer, error) {
	d, err := n.coordinate(backend.LockRequest(r), nil)
	return lowlevel.Answer{Number: d.Number}, n.written(err)
}

func (n *nameStore) Set(_ context.Context, key string, value []byte, options ...client.Option) error {
	expiry := n.host.Now() + lowlevel.Apply(options).TTL.Milliseconds()
	_, err := n.executeItem(store.Request{Op: store.Set, Key: []byte(key), Value: value, Expiry: expiry}, nil)
	return n.written(err)
}

func (n *nameStore) Delete(_ context.Context, key string) error {
	_, err := n.executeItem(store.Request{Op: store.Delete, Key: []byte(key)}, nil)
	return n.written(err)
}

// written records the result of a write, and translates the errors that package registry handles.
func (n *nameStore) written(err error) error {
	n.changed = n.changed || err == nil
	switch api.FailureOf(err).GetReason() {
	case api.Reason_REASON_BUSY:
		return client.ErrBusy
	case api.Reason_REASON_LEASE_LOST:
		return client.ErrLost
	case api.Reason_REASON_NOT_FOUND:
		return client.ErrNotFound
	}
	return err
}
