package weensydb

import (
	"context"
	"errors"
	"io"
	"time"

	"weensydb/client"
	"weensydb/internal/base/placeholder"
	"weensydb/internal/clients/recache"
	"weensydb/internal/storage/store"
)

// Fetch returns the value that is cached under key. If there is none, one caller runs load and caches
// the result for ttl, while the others wait. See [client.Fetch] for the details and the options.
func Fetch[T any](ctx context.Context, db Cache, key string, ttl time.Duration, load func(context.Context) (T, error), options ...client.FetchOption) (T, error) {
	return client.Fetch(ctx, db, key, ttl, load, options...)
}

// Recache exists for compatibility. Neither [Fetch] nor applications call it.
func (db *DB) Recache(ctx context.Context, r client.RecacheRequest) (client.RecacheReply, error) {
	return db.place(r.Key).Recache(ctx)
}

func init() {
	recache.Embedded = func(cache io.Closer, key string) (recache.Place, bool) {
		if db, ok := cache.(*DB); ok {
			return db.place(key), true
		}
		return recache.Place{}, false
	}
}

func (db *DB) place(key string) recache.Place {
	return recache.Place{Key: key, Execute: db.recache, Background: db.node().Releases()}
}

func (db *DB) recache(ctx context.Context, r recache.Step) (recache.Result, error) {
	c, now := db.newCall(r.Op.String(), store.Get, r.Key), db.host().Now()
	defer c.free()
	req, expiry := &c.Request, expiryIn(r.TTL, now)
	req.HasCompare, req.Compare = r.Op != recache.Peek && r.Op != recache.Claim, r.CAS
	switch r.Op {
	case recache.Claim:
		req.MayWin, req.Vivify, req.VivifyExpiry = true, true, expiry
		req.Recache, req.RecacheAt = r.Early > 0, expiryIn(r.Early, now)
	case recache.Store:
		req.Op, req.Value, req.Flags, req.Expiry = store.Set, r.Value, r.Flags, expiry
	case recache.Reopen:
		req.Op, req.Stale, req.Touch, req.Expiry = store.Delete, true, r.TTL != 0, expiry
	case recache.Release:
		req.Op = store.Append
	}
	switch err := db.do(ctx, c); {
	case err == nil:
		return recacheReply(&c.Result), nil
	case r.Op != recache.Claim, !errors.Is(err, ErrUnknownOutcome):
		return recache.Result{}, err
	case c.Pending():
		return recache.Result{Late: recache.Deliver()}, err
	default: // it was executed, but is not stable yet
		return recache.Result{Late: recache.Deliver(recacheReply(&c.Result))}, err
	}
}

func recacheReply(res *store.Result) recache.Result {
	it := &res.Item
	reply := recache.Result{Value: res.Value, Flags: it.Flags, CAS: it.CAS, TTL: -1}
	reply.Won, reply.Lost, reply.Stale = res.WonNow, it.Won && !res.WonNow, it.Stale
	if it.Expiry != store.Never {
		reply.TTL = time.UnixMilli(it.Expiry).Sub(time.UnixMilli(res.Now))
	}
	return reply
}

// isPlaceholder reports whether an item only stands for a load in progress.
func isPlaceholder(value []byte, it *store.Item) bool {
	return placeholder.Is(it.Flags, len(value), it.Won, it.Stale)
}
