package weensydb

import (
	"context"
	"math"
	"time"

	"weensydb/client"
	"weensydb/internal/backend"
	"weensydb/internal/clients/lowlevel"
	"weensydb/internal/clients/recache"
	"weensydb/internal/storage/store"
)

// Get returns the item stored under key, or ErrNotFound.
func (db *DB) Get(ctx context.Context, key string) (item Item, err error) {
	err = db.get(ctx, db.newCall("Get", store.Get, key), &item)
	return item, err
}

// GetAndTouch sets the item under key to expire after ttl, and returns the updated item. See [TTL]
// for the meaning of a zero or negative ttl.
func (db *DB) GetAndTouch(ctx context.Context, key string, ttl time.Duration) (item Item, err error) {
	c := db.newCall("GetAndTouch", store.Get, key)
	c.Request.Touch, c.Request.Expiry = true, expiryIn(ttl, db.host().Now())
	err = db.get(ctx, c, &item)
	return item, err
}

// Set stores value under key, replacing any existing item.
func (db *DB) Set(ctx context.Context, key string, value []byte, options ...Option) error {
	return db.put(ctx, db.newCall("Set", store.Set, key), value, options)
}

// Add stores value under key. If the key already exists, the error matches both ErrExists and ErrNotStored.
func (db *DB) Add(ctx context.Context, key string, value []byte, options ...Option) error {
	err := db.put(ctx, db.newCall("Add", store.Add, key), value, options)
	recache.TraceOf(ctx).Wrote(db.place, key, err)
	return err
}

// Replace stores value under key. It returns ErrNotStored if the key does not exist.
func (db *DB) Replace(ctx context.Context, key string, value []byte, options ...Option) error {
	return db.put(ctx, db.newCall("Replace", store.Replace, key), value, options)
}

// CompareAndSwap stores the value, flags and expiry of item if the stored item's CAS token equals
// item.CAS. It returns ErrExists if the token differs, and ErrNotFound if the key does not exist.
func (db *DB) CompareAndSwap(ctx context.Context, item Item) error {
	c := db.newCall("CompareAndSwap", store.Set, item.Key)
	c.Request.HasCompare, c.Request.Compare = true, item.CAS
	c.Request.KeepIfRefused = true
	c.Request.Value, c.Request.Flags, c.Request.Expiry = item.Value, item.Flags, expiryAt(item.Expiry)
	err := db.finish(ctx, c)
	recache.TraceOf(ctx).Wrote(db.place, item.Key, err)
	return err
}

// Delete removes the item under key, or returns ErrNotFound.
func (db *DB) Delete(ctx context.Context, key string) error {
	return db.finish(ctx, db.newCall("Delete", store.Delete, key))
}

// DeletePrefix deletes the items whose keys begin with prefix, and returns their number. When it
// succeeds, no such item from before the call remains. An empty prefix fails with ErrKey.
//
// It is not atomic: after an error, some items may have been deleted.
func (db *DB) DeletePrefix(ctx context.Context, prefix string) (deleted int, err error) {
	defer db.observe(ctx, "DeletePrefix", prefix).End(&err)
	deleted, failure := db.host().DeletePrefix(ctx, ctx, backend.Deletion{Prefix: prefix})
	if failure != nil {
		return deleted, &OpError{Op: "DeletePrefix", Key: prefix, Err: failure.Err}
	}
	return deleted, nil
}

// Increment adds delta to the decimal number stored under key and returns the sum, which wraps
// around at 2^64. It returns ErrNotFound for a missing key, and ErrNotNumber for a non-numeric
// value.
func (db *DB) Increment(ctx context.Context, key string, delta uint64) (uint64, error) {
	return db.count(ctx, db.newCall("Increment", store.Incr, key), delta)
}

// IncrementOrAdd is like Increment, but if the key is missing it stores and returns initial, which
// expires after ttl. An existing item keeps its expiry. See [TTL] for the meaning of a zero ttl.
func (db *DB) IncrementOrAdd(ctx context.Context, key string, delta, initial uint64, ttl time.Duration) (uint64, error) {
	c := db.newCall("IncrementOrAdd", store.Incr, key)
	c.Request.Vivify, c.Request.Initial, c.Request.VivifyExpiry = true, initial, expiryIn(ttl, db.host().Now())
	return db.count(ctx, c, delta)
}

// Decrement subtracts delta from the decimal number stored under key and returns the result, which
// stops at 0. As in memcached, the value is padded with spaces to its previous length.
func (db *DB) Decrement(ctx context.Context, key string, delta uint64) (uint64, error) {
	return db.count(ctx, db.newCall("Decrement", store.Decr, key), delta)
}

// Exchange atomically swaps the values and flags of two keys. Each key keeps its ID and expiry. It
// returns ErrNotFound if either key does not exist.
func (db *DB) Exchange(ctx context.Context, key1, key2 string) error {
	c := db.newCall("Exchange", store.Exchange, key1)
	c.key2, c.Request.Key2 = key2, c.raw2[:copy(c.raw2[:], key2)]
	return db.finish(ctx, c)
}

// Touch sets the item under key to expire after ttl, or returns ErrNotFound. See [TTL] for the
// meaning of a zero or negative ttl.
func (db *DB) Touch(ctx context.Context, key string, ttl time.Duration) error {
	c := db.newCall("Touch", store.Touch, key)
	c.Request.Expiry = expiryIn(ttl, db.host().Now())
	return db.finish(ctx, c)
}

// get runs and frees c. It fills an empty item, because returning one through several calls is costly.
func (db *DB) get(ctx context.Context, c *call, item *Item) error {
	defer c.free()
	trace := recache.TraceOf(ctx)
	if trace != nil {
		trace.Read(c.key)
	}
	if err := db.do(ctx, c); err != nil {
		return err
	}
	if trace != nil {
		trace.Found(recache.Hit{Cache: db.node().Releases(), CAS: c.Result.Item.CAS, Stale: c.Result.Item.Stale})
	} else if isPlaceholder(c.Result.Value, &c.Result.Item) {
		return &OpError{Op: c.op, Key: c.key, Err: ErrNotFound}
	}
	fillItem(item, c.key, c.Result.Value, &c.Result.Item)
	return nil
}

func (db *DB) put(ctx context.Context, c *call, value []byte, options []Option) error {
	p := lowlevel.Apply(options)
	var now int64
	if p.TTL != 0 {
		now = db.host().Now()
	}
	setValue(&c.Request, value, &p, now)
	return db.finish(ctx, c)
}

func (db *DB) count(ctx context.Context, c *call, delta uint64) (uint64, error) {
	defer c.free()
	c.Request.Delta = delta
	if err := db.do(ctx, c); err != nil {
		return 0, err
	}
	return c.Result.Number, nil
}

// An Item is a copy of a stored item, which the caller may modify. Its fields are Key, Value,
// Flags, Expiry, CAS and ID; see [client.Item].
type Item = client.Item

// An Option sets a property of an item when it is stored: [Flags], [TTL], [ExpireAt] or [KeepTTL]. By default
// an item has flags 0 and never expires, even if it replaces one that differs. See [client.Option].
type Option = client.Option

// Flags sets the item's flags, which the database stores but does not interpret.
func Flags(flags uint32) Option { return client.Flags(flags) }

// TTL makes the item expire after d, rounded up to a millisecond. If d is 0 the item never expires,
// and if d is negative it expires immediately.
func TTL(d time.Duration) Option { return client.TTL(d) }

// ExpireAt makes the item expire at t, rounded up to a millisecond. With the zero Time, the item
// never expires.
func ExpireAt(t time.Time) Option { return client.ExpireAt(t) }

// KeepTTL keeps the expiry of the item that is replaced, also in a transaction. [TTL] and [ExpireAt] then
// apply only if the key is missing.
func KeepTTL() Option { return client.KeepTTL() }

// newItem is an item in the words of the caller. value is not copied.
func newItem(key string, value []byte, it *store.Item) (item Item) {
	fillItem(&item, key, value, it)
	return item
}

func fillItem(item *Item, key string, value []byte, it *store.Item) {
	item.Key, item.Value, item.Flags, item.CAS, item.ID = key, value, it.Flags, it.CAS, it.ID
	if it.Expiry != store.Never {
		item.Expiry = time.UnixMilli(it.Expiry)
	}
}

// maxExpiry is the latest time that an item can hold, in Unix ms. It is in the year 10889.
const maxExpiry = 1<<48 - 1

// setValue makes req store value with the properties p. It needs now only for a TTL.
func setValue(req *store.Request, value []byte, p *lowlevel.Properties, now int64) {
	req.Value, req.Flags, req.Expiry, req.KeepTTL = value, p.Flags, expiryAt(p.Expiry), p.KeepTTL
	if p.TTL != 0 {
		req.Expiry = expiryIn(p.TTL, now)
	}
}

func expiryIn(d time.Duration, now int64) int64 {
	switch {
	case d == 0:
		return store.Never
	case d < 0:
		return store.Expired
	}
	return min(max(now, 0)+roundUp(d), maxExpiry)
}

// roundUp converts d to milliseconds. It returns 0 if d is negative.
func roundUp(d time.Duration) int64 {
	if d <= 0 {
		return 0
	}
	return (d - 1).Milliseconds() + 1
}

func expiryAt(t time.Time) int64 {
	if t.IsZero() {
		return store.Never
	}
	const maxSeconds = math.MaxInt64/1000 - 1 // lest milliseconds overflow
	s := min(max(t.Unix(), 0), maxSeconds)
	ms := s*1000 + int64((t.Nanosecond()+999_999)/1_000_000)
	return min(max(ms, store.Expired), maxExpiry)
}
