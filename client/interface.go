package client

import (
	"context"
	"iter"
	"time"
)

// A Cache has the operations on independent items, which [*Client], [*Fleet] and *weensydb.DB share.
// [Client] documents them. Other types may implement it, or wrap a Cache by embedding it.
//
// [Fetch] reads with Get, and writes with CompareAndSwap and Add. A wrapper that changes keys or values
// should do so in all three, and pass its context on. It need not override Recache. On a miss or a
// reload, Fetch first calls CompareAndSwap with a token that cannot match, to learn where the wrapper
// writes. That call has the token math.MaxUint64 and the value "{}", and fails with [ErrExists] without
// reaching a server or a [Hook]; metrics should skip it. Fetch stores there, and never in a fallback or
// another key that Get reads. If Get finds an item but returns an error, the item is replaced. A miss takes
// one more round trip than without a wrapper.
//
// A wrapper that leaves CompareAndSwap alone is supported as far as Fetch can infer its intent:
//
//   - If Get changes the key, Fetch stores under the one key that Get has missed, with a flag of its own.
//     It may also Get "~"+key, to recognize keys that do not depend on it. If several keys are possible,
//     it caches nothing and reports FetchError (see [WithHook]).
//   - If Get changes or verifies values, Fetch stores them unchanged, and returns them although Get rejects
//     them. So a wrapper that encrypts, signs or checks the owner of a value must override CompareAndSwap.
//   - If Get calls Fetch, it should pass the embedded Cache. If it passes itself, Fetch uses Recache,
//     and so ignores the key prefix of any wrapper that does not also change RecacheRequest.Key.
//
// A fake's Recache may return [errors.ErrUnsupported], but it must keep the flags, the expiry and a CAS
// token of each item. It should report its failures as an [*OpError]: see [LoadIfDown].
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

// A Database has all the operations that [*Client] and *weensydb.DB share.
type Database interface {
	Cache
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
// prefix or name. The iterators All and Watch are not reported.
//
// Helpers report each request that they make. For [Fetch], those are Fetch, FetchStore and FetchReopen,
// which it repeats in the background after a failure; [WithHook] adds its hits and misses.
// For locks and mailboxes, they are the commands lock, renew, unlock, send, recv, take and ack.
type Hook = interface {
	Start(ctx context.Context, op string, keys []string) (end func(err error))
}
