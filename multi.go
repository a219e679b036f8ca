package weensydb

import (
	"context"
	"maps"
	"slices"

	"weensydb/internal/clients/lowlevel"
	"weensydb/internal/clients/recache"
	"weensydb/internal/storage/store"
)

// GetMulti reads several keys, and omits missing keys from the result. The reads are not atomic as
// a group: use Update for a consistent snapshot.
func (db *DB) GetMulti(ctx context.Context, keys ...string) (_ map[string]Item, err error) {
	defer db.observe(ctx, "GetMulti", keys...).End(&err)
	trace := recache.TraceOf(ctx)
	trace.Read(keys...)
	db.node().Local().ReadAheadAll(keys)
	items := make(map[string]Item, len(keys))
	for _, key := range keys {
		c := db.newCall("GetMulti", store.Get, key)
		err := db.run(ctx, ctx, c)
		if err == nil && (trace != nil || !isPlaceholder(c.Result.Value, &c.Result.Item)) {
			items[key] = newItem(key, c.Result.Value, &c.Result.Item)
		}
		if c.free(); err != nil && err != ErrNotFound {
			return nil, &OpError{Op: "GetMulti", Key: key, Err: err}
		}
	}
	return items, nil
}

// SetMulti stores values under their keys. The writes share fsyncs, but are not atomic: an error names
// one key that failed, and any of the others may have been stored. If a key is invalid, nothing is stored.
func (db *DB) SetMulti(ctx context.Context, values map[string][]byte, options ...Option) error {
	p, now := lowlevel.Apply(options), db.host().Now()
	return db.writeEach(ctx, "SetMulti", store.Set, slices.Collect(maps.Keys(values)), func(c *call) {
		setValue(&c.Request, values[c.key], &p, now)
	})
}

// DeleteMulti removes the items under keys, and ignores missing keys. Like SetMulti, it is not atomic.
func (db *DB) DeleteMulti(ctx context.Context, keys ...string) error {
	return db.writeEach(ctx, "DeleteMulti", store.Delete, keys, func(*call) {})
}

// writeEach executes a request for each key until one fails, and then waits once for the log.
func (db *DB) writeEach(ctx context.Context, op string, what store.Op, keys []string, fill func(*call)) (err error) {
	defer db.observe(ctx, op, keys...).End(&err)
	rules := db.rules()
	for _, key := range keys {
		if refusal := rules.CheckKey([]byte(key)); refusal != nil {
			return &OpError{Op: op, Key: key, Err: refusal.Err}
		}
	}
	var barrier uint64
	for i := 0; i < len(keys) && err == nil; i++ {
		c := db.newCall(op, what, keys[i])
		c.Deferred = &barrier
		fill(c)
		if failed := db.run(ctx, ctx, c); failed != nil && failed != ErrNotFound {
			err = &OpError{Op: op, Key: c.key, Err: failed}
		}
		c.free()
	}
	if unknown := db.host().Await(ctx, barrier); unknown != nil {
		return &OpError{Op: op, Key: keys[0], Err: unknown}
	}
	return err
}
