package weensydb

import (
	"context"
	"time"

	"weensydb/client"
	"weensydb/internal/backend"
	"weensydb/internal/clients/lowlevel"
	"weensydb/internal/clients/recache"
	"weensydb/internal/storage/lock"
	"weensydb/internal/storage/store"
)

// A Tx is the transaction that [DB.Update] and [DB.Prepare] pass to their function. It sees only
// the keys passed to them, and its own changes, which are committed after the function returns. See
// [client.Tx] for the details of its methods:
//
//	Get(key string) (Item, error)
//	Set(key string, value []byte, options ...Option) error
//	Delete(key string) error
//	Fenced(g *Grant) // commit only if the lock is still held
//	Ack(m *Message)  // acknowledge the message as part of the commit
//	Send(mailbox string, body []byte) error
//	SendAfter(mailbox string, body []byte, delay time.Duration) error
type Tx = client.Tx

// Update runs f as an optimistic transaction over keys. It reads a consistent snapshot of the keys,
// calls f, and commits f's changes atomically if no key that f read has changed since. After a
// conflict it pauses and calls f again with a new snapshot, until ctx is done, so f must be safe to
// run more than once.
//
// If f returns an error, Update commits nothing and returns that error. If f makes no changes, it
// is called only once. A transaction is limited to about 1,000 keys and 8 MiB of values, where a
// key that f found missing counts twice. A larger one fails with ErrTooLarge.
func (db *DB) Update(ctx context.Context, keys []string, f func(tx *Tx) error) (err error) {
	defer db.observe(ctx, "Update", keys...).End(&err)
	return client.Transact(ctx, embedded{db}, "", keys, f)
}

// embedded is a DB as client.Transact sees it.
type embedded struct{ db *DB }

// ReadAll is a transaction of reads: they see one instant.
func (e embedded) ReadAll(ctx context.Context, keys []string) (map[string]Item, error) {
	requests := make([]store.Request, len(keys))
	for i, key := range keys {
		requests[i] = store.Request{Op: store.Get, Key: []byte(key)}
	}
	outcomes, err := e.transact(ctx, "", requests)
	if err != nil {
		return nil, err
	}
	items := make(map[string]Item, len(keys))
	for i := range outcomes {
		if out := &outcomes[i]; out.Status == store.OK {
			if isPlaceholder(out.Value, &out.Item) {
				out.Item.Flags = recache.Placeholder
			}
			items[keys[i]] = newItem(keys[i], out.Value, &out.Item)
		}
	}
	return items, nil
}

// Commit gives every change the condition that it was decided under.
func (e embedded) Commit(ctx context.Context, name string, steps []lowlevel.Step) error {
	var requests []store.Request
	now := e.db.host().Now()
	for i := range steps {
		requests = appendStep(requests, &steps[i], now)
	}
	_, err := e.transact(ctx, name, requests)
	switch err {
	case ErrNotFound, ErrNotStored, ErrExists:
		return ErrAborted
	}
	return err
}

// transact executes requests at one instant, or none of them; or prepares them, if there is a
// name.
func (e embedded) transact(ctx context.Context, name string, requests []store.Request) ([]store.Outcome, error) {
	tx := store.Transaction{Requests: requests, Outcomes: make([]store.Outcome, len(requests)), Name: name}
	c := e.db.newCall("Update", store.Transact, "")
	defer c.free()
	c.Request.Tx = &tx
	return tx.Outcomes, e.db.run(ctx, ctx, c)
}

// appendStep appends what a step asks of the Table: as a client on the network says it.
func appendStep(requests []store.Request, s *lowlevel.Step, now int64) []store.Request {
	req := store.Request{Key: []byte(s.Key), HasCompare: s.Guarded && s.Seen != 0, Compare: s.Seen}
	switch s.Kind {
	case lowlevel.Hold:
		req = backend.Coordinate(lock.Request{Op: lock.Fence, Names: []string{s.Key}, Number: s.Seen})
	case lowlevel.Consume:
		req = backend.Coordinate(lock.Request{Op: lock.Ack, Names: []string{s.Key}, Number: s.Seen, Token: s.Token})
	case lowlevel.Enqueue:
		req = backend.Send(s.Key, s.Value, min(roundUp(s.Delay), lock.MaxTTL))
	case lowlevel.Remove:
		req.Op = store.Delete
	case lowlevel.Expect:
		return backend.AppendCheck(requests, req.Key, s.Seen)
	default:
		req.Op = store.Set
		setValue(&req, s.Value, &s.Properties, now)
		req.HasNewCAS, req.NewCAS = s.Token != 0, s.Token
		if s.Guarded && s.Seen == 0 {
			req.Op = store.Add
		}
	}
	return append(requests, req)
}

// A PreparedTx describes a transaction that is waiting for CommitPrepared or AbortPrepared. Its
// fields are Name, Age and Keys; see [client.PreparedTx].
type PreparedTx = client.PreparedTx

// Prepare is the first phase of a two-phase commit. It runs f as Update does, and makes the changes
// durable without applying them. CommitPrepared or AbortPrepared ends the transaction later, from
// any process. Until then the transaction holds all of keys: other reads and writes of them wait,
// and fail with ErrHeld after Config.RequestTimeout.
//
// The name follows the rules for keys. If a recent transaction had the same name, Prepare returns
// ErrDecided. After ErrUnknownOutcome, call AbortPrepared.
func (db *DB) Prepare(ctx context.Context, name string, keys []string, f func(tx *Tx) error) (err error) {
	defer db.observe(ctx, "Prepare", name).End(&err)
	if name == "" || len(keys) == 0 {
		return &OpError{Op: "Prepare", Key: name, Err: ErrKey}
	}
	return client.Transact(ctx, embedded{db}, name, keys, f)
}

// CommitPrepared commits a prepared transaction atomically. It is safe to retry after
// ErrUnknownOutcome. It returns ErrDecided if the transaction was aborted, and ErrNotFound if it
// was never prepared or ended so long ago that its outcome is no longer recorded.
func (db *DB) CommitPrepared(ctx context.Context, name string) error {
	return db.finish(ctx, db.newCall("CommitPrepared", store.Commit, name))
}

// AbortPrepared aborts a prepared transaction and discards its changes. It is safe to retry. For an
// unknown name it succeeds, and a later Prepare with that name is rejected. It returns ErrDecided
// if the transaction was committed.
func (db *DB) AbortPrepared(ctx context.Context, name string) error {
	return db.finish(ctx, db.newCall("AbortPrepared", store.Abort, name))
}

// Prepared returns the prepared transactions, oldest first.
func (db *DB) Prepared(ctx context.Context) (_ []PreparedTx, err error) {
	defer db.observe(ctx, "Prepared").End(&err)
	q := &backend.Query{Kind: backend.Prepared}
	if err := db.host().Read(ctx, q); err != nil {
		return nil, &OpError{Op: "Prepared", Err: err}
	}
	now := db.host().Now()
	var all []PreparedTx
	for _, p := range q.Prepared {
		all = append(all, PreparedTx{Name: p.Name, Age: time.Duration(max(0, now-p.Since)) * time.Millisecond, Keys: append([]string(nil), p.Keys...)})
	}
	return all, nil
}
