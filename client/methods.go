package client

import (
	"cmp"
	"context"
	"errors"
	"strconv"
	"strings"
	"time"

	"weensydb/internal/clients/hook"
	"weensydb/internal/clients/lowlevel"
	"weensydb/internal/clients/recache"
	"weensydb/internal/wire"
)

// Get returns the item stored under key, or ErrNotFound.
func (cl *Client) Get(ctx context.Context, key string) (Item, error) {
	c := cl.newCall(wire.MetaGet, wire.ReplyMetaValue)
	defer c.release()
	c.request = protocol.AppendFetch(c.request, key)
	return cl.fetch(ctx, "Get", c, key)
}

// GetAndTouch sets the item under key to expire after ttl, and returns the updated item. See [TTL]
// for the meaning of a zero or negative ttl.
func (cl *Client) GetAndTouch(ctx context.Context, key string, ttl time.Duration) (Item, error) {
	c := cl.newCall(wire.Touch, wire.ReplyMetaValue)
	defer c.release()
	c.request = protocol.AppendFetchTouch(c.request, key, c.exptimeIn(ttl))
	return cl.fetch(ctx, "GetAndTouch", c, key)
}

// Set stores value under key, replacing any existing item.
func (cl *Client) Set(ctx context.Context, key string, value []byte, options ...Option) error {
	return cl.store(ctx, "Set", key, value, lowlevel.Apply(options), wire.Store{})
}

// Add stores value under key. If the key already exists, the error matches both ErrExists and ErrNotStored.
func (cl *Client) Add(ctx context.Context, key string, value []byte, options ...Option) error {
	err := cl.store(ctx, "Add", key, value, lowlevel.Apply(options), wire.Store{Mode: 'E'})
	recache.TraceOf(ctx).Wrote(cl.place, key, err)
	return err
}

// Replace stores value under key. It returns ErrNotStored if the key does not exist.
func (cl *Client) Replace(ctx context.Context, key string, value []byte, options ...Option) error {
	return cl.store(ctx, "Replace", key, value, lowlevel.Apply(options), wire.Store{Mode: 'R'})
}

// CompareAndSwap stores the value, flags and expiry of item if the stored item's CAS token equals
// item.CAS. It returns ErrExists if the token differs, and ErrNotFound if the key does not exist.
// If item comes from a read and its Expiry is unchanged, the stored item keeps its expiry.
func (cl *Client) CompareAndSwap(ctx context.Context, item Item) error {
	p := lowlevel.Properties{Flags: item.Flags, Expiry: item.Expiry}
	if item.keepsExpiry() {
		p.TTL, p.KeepTTL = remaining(item.Expiry, time.Now()), true
	}
	err := cl.store(ctx, "CompareAndSwap", item.Key, item.Value, p, wire.Store{HasCompare: true, Compare: item.CAS})
	recache.TraceOf(ctx).Wrote(cl.place, item.Key, err)
	return err
}

// Delete removes the item under key, or returns ErrNotFound.
func (cl *Client) Delete(ctx context.Context, key string) error {
	c := cl.newCall(wire.Delete, wire.ReplyDeleted)
	defer c.release()
	c.request = protocol.AppendDelete(c.request, key)
	return cl.ask(ctx, "Delete", c, key)
}

// Increment adds delta to the decimal number stored under key and returns the sum, which wraps
// around at 2^64. It returns ErrNotFound for a missing key, and ErrNotNumber for a non-numeric
// value.
func (cl *Client) Increment(ctx context.Context, key string, delta uint64) (uint64, error) {
	c := cl.newCall(wire.Incr, wire.ReplyNumber)
	defer c.release()
	c.request = protocol.AppendIncr(c.request, key, delta)
	return cl.count(ctx, "Increment", c, key)
}

// IncrementOrAdd is like Increment, but if the key is missing it stores and returns initial, which
// expires after ttl. An existing item keeps its expiry. See [TTL] for the meaning of a zero ttl.
func (cl *Client) IncrementOrAdd(ctx context.Context, key string, delta, initial uint64, ttl time.Duration) (uint64, error) {
	c := cl.newCall(wire.MetaArith, wire.ReplyMetaValue)
	defer c.release()
	c.request = protocol.AppendIncrOrAdd(c.request, key, delta, initial, c.exptimeIn(ttl))
	if err := cl.ask(ctx, "IncrementOrAdd", c, key); err != nil {
		return 0, err
	}
	n, err := strconv.ParseUint(string(c.answers[0].value), 10, 64)
	if err != nil {
		return 0, &OpError{"IncrementOrAdd", key, unknownIf(true, wire.ErrReply)}
	}
	return n, nil
}

// Decrement subtracts delta from the decimal number stored under key and returns the result, which
// stops at 0. As in memcached, the value is padded with spaces to its previous length.
func (cl *Client) Decrement(ctx context.Context, key string, delta uint64) (uint64, error) {
	c := cl.newCall(wire.Decr, wire.ReplyNumber)
	defer c.release()
	c.request = protocol.AppendDecr(c.request, key, delta)
	return cl.count(ctx, "Decrement", c, key)
}

// Exchange atomically swaps the values and flags of two keys. Each key keeps its ID and expiry. It
// returns ErrNotFound if either key does not exist.
func (cl *Client) Exchange(ctx context.Context, key1, key2 string) error {
	if wire.NeedsBase64(key1) || wire.NeedsBase64(key2) {
		return cl.exchangeEncoded(ctx, key1, key2)
	}
	c := cl.newCall(wire.Exchange, wire.ReplyExchanged)
	defer c.release()
	c.request = protocol.AppendExchange(c.request, key1, key2)
	return cl.ask(ctx, "Exchange", c, key1, key2)
}

// exchangeEncoded is a transaction, because exch has no base64.
func (cl *Client) exchangeEncoded(ctx context.Context, keys ...string) (err error) {
	defer hook.Start(ctx, cl.config.Hook, "Exchange", keys...).End(&err)
	err = Transact(ctx, network{cl}, "", keys, func(tx *Tx) error {
		a, errA := tx.Get(keys[0])
		b, errB := tx.Get(keys[1])
		set := func(key string, from Item) error { return tx.Set(key, from.Value, Flags(from.Flags), KeepTTL()) }
		return cmp.Or(errA, errB, set(keys[0], b), set(keys[1], a))
	})
	if err != nil {
		return &OpError{"Exchange", strings.Join(keys, " "), errors.Unwrap(err)}
	}
	return nil
}

// Touch sets the item under key to expire after ttl, or returns ErrNotFound. See [TTL] for the
// meaning of a zero or negative ttl.
func (cl *Client) Touch(ctx context.Context, key string, ttl time.Duration) error {
	c := cl.newCall(wire.Touch, wire.ReplyTouched)
	defer c.release()
	c.request = protocol.AppendTouch(c.request, key, c.exptimeIn(ttl))
	return cl.ask(ctx, "Touch", c, key)
}

func (cl *Client) fetch(ctx context.Context, op string, c *call, key string) (Item, error) {
	trace := recache.TraceOf(ctx)
	trace.Read(key)
	c.claims = trace != nil
	if err := cl.ask(ctx, op, c, key); err != nil {
		return Item{}, err
	}
	if c.answers[0].placeholder && trace == nil {
		return Item{}, &OpError{op, key, ErrNotFound}
	}
	trace.Found(recache.Hit{Cache: &cl.releases, CAS: c.answers[0].cas, Stale: c.marks.Stale})
	return c.answers[0].item(key), nil
}

func (cl *Client) store(ctx context.Context, op, key string, value []byte, p lowlevel.Properties, how wire.Store) error {
	if err := checkSize(key, value); err != nil {
		return &OpError{op, key, err}
	}
	c := cl.newCall(wire.MetaSet, wire.ReplyMetaHeader)
	defer c.release()
	how = p.Store(how, time.Now())
	c.exptime = how.Exptime
	c.keepsExpiry, c.adds = how.HasCompare && how.KeepTTL, how.Mode == 'E'
	c.request = protocol.AppendStore(reserveLarge(c.request, len(value)), key, value, how)
	return cl.ask(ctx, op, c, key)
}

func (cl *Client) count(ctx context.Context, op string, c *call, key string) (uint64, error) {
	if err := cl.ask(ctx, op, c, key); err != nil {
		return 0, err
	}
	return c.answers[0].number, nil
}
