package client

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"time"

	"weensydb/internal/clients/hook"
	"weensydb/internal/clients/recache"
)

// GetMulti reads keys from all their servers in parallel. It omits missing keys, and those of servers
// that are down. Only the Hook sees the ErrServerDown. Values share memory as in [Client.GetMulti].
func (f *Fleet) GetMulti(ctx context.Context, keys ...string) (map[string]Item, error) {
	var observed error
	defer hook.Start(ctx, f.hook, "GetMulti", keys...).End(&observed)
	m := f.members.Load()
	groups := groupBy(keys, len(m.servers), m.ring.Server)
	items, down, err := getGroups(ctx, groups, func(server int) *Client { return m.servers[server] })
	if err != nil || down != nil && f.hook != nil {
		observed = opError("GetMulti", keys, cmp.Or(err, down))
	}
	if err != nil {
		return nil, observed
	}
	return items, nil
}

// SetMulti is [Client.SetMulti] on all servers in parallel. A server that fails does not stop the
// others, and their errors are joined.
func (f *Fleet) SetMulti(ctx context.Context, values map[string][]byte, options ...Option) error {
	return f.writeGroups(ctx, "SetMulti", slices.Collect(maps.Keys(values)), func(cl *Client, keys []string) error {
		part := make(map[string][]byte, len(keys))
		for _, key := range keys {
			part[key] = values[key]
		}
		return cl.SetMulti(ctx, part, options...)
	})
}

// DeleteMulti is [Client.DeleteMulti] on all servers in parallel, with errors as for SetMulti.
func (f *Fleet) DeleteMulti(ctx context.Context, keys ...string) error {
	return f.writeGroups(ctx, "DeleteMulti", keys, func(cl *Client, keys []string) error { return cl.DeleteMulti(ctx, keys...) })
}

// writeGroups calls write for each server that has any of keys, unless a key is invalid.
func (f *Fleet) writeGroups(ctx context.Context, op string, keys []string, write func(*Client, []string) error) (err error) {
	defer hook.Start(ctx, f.hook, op, keys...).End(&err)
	for _, key := range keys {
		if err := checkKey(key); err != nil {
			return &OpError{op, key, err}
		}
	}
	m := f.members.Load()
	groups := groupBy(keys, len(m.servers), m.ring.Server)
	return each(m.servers, func(server int, cl *Client) error {
		if len(groups[server]) == 0 {
			return nil
		}
		return write(cl, groups[server])
	})
}

// Ping checks that all servers answer. The error names each one that is down.
func (f *Fleet) Ping(ctx context.Context) (err error) {
	defer hook.Start(ctx, f.hook, "Ping").End(&err)
	return each(f.members.Load().servers, func(_ int, cl *Client) error { return cl.Ping(ctx) })
}

// Get is [Client.Get] on the key's server. If that is down, the error matches both ErrNotFound and
// ErrServerDown.
func (f *Fleet) Get(ctx context.Context, key string) (_ Item, err error) {
	defer hook.Start(ctx, f.hook, "Get", key).End(&err)
	return missIfDown(f.clientOf(key).Get(ctx, key))
}

// GetAndTouch is [Client.GetAndTouch] on the key's server, with errors as for Get.
func (f *Fleet) GetAndTouch(ctx context.Context, key string, ttl time.Duration) (_ Item, err error) {
	defer hook.Start(ctx, f.hook, "GetAndTouch", key).End(&err)
	return missIfDown(f.clientOf(key).GetAndTouch(ctx, key, ttl))
}

// Set is [Client.Set] on the key's server.
func (f *Fleet) Set(ctx context.Context, key string, value []byte, options ...Option) (err error) {
	defer hook.Start(ctx, f.hook, "Set", key).End(&err)
	return f.clientOf(key).Set(ctx, key, value, options...)
}

// Add is [Client.Add] on the key's server.
func (f *Fleet) Add(ctx context.Context, key string, value []byte, options ...Option) (err error) {
	defer hook.Start(ctx, f.hook, "Add", key).End(&err)
	return f.clientOf(key).Add(ctx, key, value, options...)
}

// Replace is [Client.Replace] on the key's server.
func (f *Fleet) Replace(ctx context.Context, key string, value []byte, options ...Option) (err error) {
	defer hook.Start(ctx, f.hook, "Replace", key).End(&err)
	return f.clientOf(key).Replace(ctx, key, value, options...)
}

// CompareAndSwap is [Client.CompareAndSwap] on the key's server.
func (f *Fleet) CompareAndSwap(ctx context.Context, item Item) (err error) {
	defer hook.Start(ctx, f.hook, "CompareAndSwap", item.Key).End(&err)
	return f.clientOf(item.Key).CompareAndSwap(ctx, item)
}

// Delete is [Client.Delete] on the key's server.
func (f *Fleet) Delete(ctx context.Context, key string) (err error) {
	defer hook.Start(ctx, f.hook, "Delete", key).End(&err)
	return f.clientOf(key).Delete(ctx, key)
}

// Increment is [Client.Increment] on the key's server.
func (f *Fleet) Increment(ctx context.Context, key string, delta uint64) (_ uint64, err error) {
	defer hook.Start(ctx, f.hook, "Increment", key).End(&err)
	return f.clientOf(key).Increment(ctx, key, delta)
}

// IncrementOrAdd is [Client.IncrementOrAdd] on the key's server.
func (f *Fleet) IncrementOrAdd(ctx context.Context, key string, delta, initial uint64, ttl time.Duration) (_ uint64, err error) {
	defer hook.Start(ctx, f.hook, "IncrementOrAdd", key).End(&err)
	return f.clientOf(key).IncrementOrAdd(ctx, key, delta, initial, ttl)
}

// Decrement is [Client.Decrement] on the key's server.
func (f *Fleet) Decrement(ctx context.Context, key string, delta uint64) (_ uint64, err error) {
	defer hook.Start(ctx, f.hook, "Decrement", key).End(&err)
	return f.clientOf(key).Decrement(ctx, key, delta)
}

// Touch is [Client.Touch] on the key's server.
func (f *Fleet) Touch(ctx context.Context, key string, ttl time.Duration) (err error) {
	defer hook.Start(ctx, f.hook, "Touch", key).End(&err)
	return f.clientOf(key).Touch(ctx, key, ttl)
}

// Recache exists for compatibility. Neither [Fetch] nor applications call it.
func (f *Fleet) Recache(ctx context.Context, r RecacheRequest) (RecacheReply, error) {
	return f.place(r.Key).Recache(ctx)
}

func (f *Fleet) place(key string) recache.Place {
	return recache.Place{Key: key, Execute: f.recacheOn(f.clientOf(key)), Background: &f.releases}
}

// recacheOn keeps the steps of a Fetch on one server, because a CAS token means nothing to another.
func (f *Fleet) recacheOn(cl *Client) recache.Executor {
	return func(ctx context.Context, r recache.Step) (_ recache.Result, err error) {
		defer hook.Start(ctx, f.hook, r.Op.String(), r.Key).End(&err)
		if r.Op == recache.Store && r.TTL >= 0 && f.clientOf(r.Key) != cl {
			return recache.Result{}, &OpError{r.Op.String(), r.Key, errKeyMoved}
		}
		return missIfDown(cl.recache(ctx, r))
	}
}
