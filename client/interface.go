package client

import (
	"context"
	"iter"
	"time"
)

// A Cache has the operations on independent items, which [*Client], [*Fleet] and *weensydb.DB share.
// [Client] documents them. Other types may implement it, or wrap a Cache by embedding it.
//
// [Fetch] returns only what the Get of such a type returns, or what its loader does. After a miss, it stores
// an empty placeholder with Add, reads its CAS token with Get, and replaces it with CompareAndSwap. So a
// wrapper must treat keys and values alike in these three methods, accept an empty value, keep the flags, the
// expiry and the token of an item, and pass its context on. Fetch uses the upper 16 bits of the flags.
// A wrapper that keeps copies of items must not copy empty ones. It need not override Recache.
//
// Through the context, Fetch sees which keys a wrapper uses in the three caches above. It loads without caching,
// removes its placeholder and reports FetchError (see [WithHook]) in these cases:
//
//   - Get does not return the item that Add has stored, or refuses an existing item. That item stays in place.
//   - Get reads a key that Add neither reads nor writes, so that tenants could share the item. There is one
//     exception: if all three methods change the key, Get may read other keys after it has missed that one.
//   - Get or Add does not pass its context on. To detach a call, use [context.WithoutCancel].
//   - A method passes its own wrapper to Fetch, instead of the embedded Cache.
//
// These checks do not replace the rules. If tenants write to the same item and can all read it, they can share
// values unless Fetch sees Get read a tenant's own key first. It does not see reads in a fake, or below a wrapper
// that remembers misses or combines calls.
//
// A fake should report its failures as an [*OpError]: see [LoadIfDown].
type Cache interface {
	Get(ctx context.Context, key string) (Item, error)
	GetMulti(ctx context.Context, keys ...string) (map[string]Item, error)
	GetAndTouch(ctx context.Context, key string, ttl time.Duration) (Item, error)
	Set(ctx context.Context, key string, value []byte, options ...Option) error
	SetMulti(ctx context.Context, values map[string][]byte, options ...Option) error
	Add(ctx context.Context, key string, value []byte, options ...Option) error
	Replace(ctx context.Context, key string, value []byte, options ...Option) error
	CompareAndSwap(ctx context.Context, item Item) error
	Delete(ctx context.Context, key string) error
	DeleteMulti(ctx context.Context, keys ...string) error
	Increment(ctx context.Context, key string, delta uint64) (uint64, error)
	IncrementOrAdd(ctx context.Context, key string, delta, initial uint64, ttl time.Duration) (uint64, error)
	Decrement(ctx context.Context, key string, delta uint64) (uint64, error)
	Touch(ctx context.Context, key string, ttl time.Duration) error
	Recache(ctx context.Context, r RecacheRequest) (RecacheReply, error)
	Ping(ctx context.Context) error
	Close() error
}

// A Database has the operations that [*Client] and *weensydb.DB share, except Backup, Mailboxes and Snapshot.
type Database interface {
	Cache
	List(ctx context.Context, r Range) iter.Seq2[Item, error]
	All(ctx context.Context, prefix string) iter.Seq2[Item, error]
	DeletePrefix(ctx context.Context, prefix string) (int, error)
	Exchange(ctx context.Context, key1, key2 string) error
	Stats(ctx context.Context) (Stats, error)

	Update(ctx context.Context, keys []string, f func(tx *Tx) error) error
	Prepare(ctx context.Context, name string, keys []string, f func(tx *Tx) error) error
	CommitPrepared(ctx context.Context, name string) error
	AbortPrepared(ctx context.Context, name string) error
	Prepared(ctx context.Context) ([]PreparedTx, error)

	Mutex(names ...string) *Mutex
	Election(name string) *Election
	Mailbox(name string) *Mailbox
	Locks(ctx context.Context, prefix string) ([]HeldLock, error)
	Coordinator() Coordinator

	Watch(ctx context.Context, prefix string, options ...WatchOption) iter.Seq2[Event, error]
	Position(ctx context.Context) (uint64, error)
	Identity(ctx context.Context) (string, error)
}

// A Hook observes operations, for tracing and metrics. It must be safe for concurrent use.
//
// Start is called when an operation begins, and end, unless it is nil, with the result after all
// retries. Both run in the caller's goroutine. op is the name of the method, and keys has its keys,
// prefix or name. List and All are reported once for a whole iteration, and Watch is not reported.
//
// Helpers report each request that they make. For [Fetch], those are Fetch, FetchStore and FetchReopen,
// which it repeats in the background after a failure; [WithHook] adds its hits and misses.
// For locks and mailboxes, they are the commands lock, renew, unlock, send, recv, take, lease, ack,
// release, peek and purge.
type Hook = interface {
	Start(ctx context.Context, op string, keys []string) (end func(err error))
}
