package weensydb

import (
	"context"
	"time"

	"weensydb/client"
	"weensydb/internal/backend"
	"weensydb/internal/base/errs"
	"weensydb/internal/clients/lowlevel"
	"weensydb/internal/clients/recache"
	"weensydb/internal/storage/lock"
	"weensydb/internal/storage/store"
)

// A Tx is the transaction that [DB.Update] and [DB.Prepare] pass to their function. It sees one
// instant of the database, and its own changes, which are committed after the function returns. See
// [client.Tx] for the details of its methods:
//
//	Get(key string) (Item, error)
//	Set(key string, value []byte, options ...Option) error
//	Add(key string, value []byte, options ...Option) error
//	Delete(key string) error
//	Touch(key string, ttl time.Duration) error
//	Increment(key string, delta uint64) (uint64, error) // also Decrement and IncrementOrAdd
//	Fenced(g *Grant) // commit only if the lock is still held
//	Ack(m *Message)  // acknowledge the message as part of the commit
//	Send(mailbox string, body []byte) error
//	SendAfter(mailbox string, body []byte, delay time.Duration) error
//	Schedule(mailbox string, body []byte, delay time.Duration, number *uint64) error
type Tx = client.Tx

// Update runs f as an optimistic transaction, which may use any key. It calls f, and commits f's changes atomically
// if no key that f read has changed since. After a conflict it pauses and calls f again, until ctx is done, so f must
// be safe to run more than once. The reads of f are consistent, as if they were one atomic read.
//
// keys may be nil. They are read in one request before f is called, which is faster than a request for each. A retry
// also reads ahead the keys that the previous call of f has read. If f changes nothing and reads no key outside
// keys, it is called only once.
//
// If f returns an error, Update commits nothing and returns that error. It also fails if f ignores an error that has
// doomed the [Tx]. A transaction is limited to about 1,000 keys and 8 MiB of values, where a key that f found missing
// or has only touched counts twice. A larger one fails with ErrTooLarge.
func (db *DB) Update(ctx context.Context, keys []string, f func(tx *Tx) error) (err error) {
	defer db.observe(ctx, "Update", keys...).End(&err)
	return client.Transact(ctx, &txReader{embedded: embedded{db}}, "", keys, f)
}

// embedded is a DB as client.Transact sees it.
type embedded struct{ db *DB }

// ReadAll is a transaction of reads: they see one instant.
func (e embedded) ReadAll(ctx context.Context, keys []string) (map[string]Item, error) {
	return e.Reread(ctx, keys, 0)
}

// Reread copies no values of the known keys.
func (e embedded) Reread(ctx context.Context, keys []string, known int) (map[string]Item, error) {
	items, _, err := e.reread(ctx, keys, known)
	return items, err
}

// reread also returns a position that the log had reached at the time of the read.
func (e embedded) reread(ctx context.Context, keys []string, known int) (map[string]Item, uint64, error) {
	requests := make([]store.Request, len(keys))
	for i, key := range keys {
		requests[i] = store.Request{Op: store.Get, Key: []byte(key), NoValue: i < known}
	}
	tx, position, err := e.transact(ctx, "", requests)
	if err != nil {
		return nil, 0, err
	}
	items := make(map[string]Item, len(keys))
	for i := range tx.Outcomes {
		if out := &tx.Outcomes[i]; out.Status == store.OK {
			items[keys[i]] = markedItem(keys[i], out)
		}
	}
	return items, position, nil
}

// markedItem returns the item that a Get has found. A placeholder gets the flags that mark it.
func markedItem(key string, out *store.Outcome) Item {
	if isPlaceholder(out.Value, &out.Item) {
		out.Item.Flags = recache.Placeholder
	}
	return newItem(key, out.Value, &out.Item)
}

// Commit gives every change the condition that it was decided under.
func (e embedded) Commit(ctx context.Context, name string, steps []lowlevel.Step) error {
	requests := make([]store.Request, 0, len(steps))
	numbers := map[int]*uint64{} // by request
	now := e.db.host().Now()
	for i := range steps {
		if steps[i].Number != nil {
			numbers[len(requests)] = steps[i].Number
		}
		requests = appendStep(requests, &steps[i], now)
	}
	tx, _, err := e.transact(ctx, name, requests)
	if err != nil {
		return err
	}
	for i, number := range numbers {
		*number = tx.MessageNumber(i)
	}
	return nil
}

// transact executes requests at one instant, or none of them; or prepares them, if there is a
// name. position is that of the store.Result.
func (e embedded) transact(
	ctx context.Context, name string, requests []store.Request,
) (tx *store.Transaction, position uint64, err error) {
	tx = &store.Transaction{Requests: requests, Outcomes: make([]store.Outcome, len(requests)), Name: name}
	c := e.db.newCall("Update", store.Transact, "")
	defer c.free()
	c.Request.Tx = tx
	err = e.db.run(ctx, ctx, c)
	switch err {
	case ErrNotFound, ErrNotStored, ErrExists, errs.ErrKeyExists:
		err = ErrAborted
	}
	if err == nil {
		return tx, c.Result.Position, nil
	}
	if c.Pending() || tx.Failed == 0 {
		return nil, 0, err
	}
	step := backend.Step(&c.Request)
	if step.Lock != nil {
		return nil, 0, errs.AtStep(step.Lock.Names[0], err)
	}
	return nil, 0, errs.AtStep(string(step.Key), err)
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
	case lowlevel.Touch:
		requests = backend.AppendCheck(requests, req.Key, s.Seen)
		req = store.Request{Op: store.Touch, Key: req.Key, Expiry: expiryIn(s.TTL, now)}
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
// any process. Until then the transaction holds all of keys, and any others that f has used: other
// reads and writes of them wait, and fail with ErrHeld after Config.RequestTimeout.
//
// For valid names, see [ErrKey]. If a recent transaction had the same name, Prepare returns
// ErrDecided. After ErrUnknownOutcome, call AbortPrepared.
func (db *DB) Prepare(ctx context.Context, name string, keys []string, f func(tx *Tx) error) (err error) {
	defer db.observe(ctx, "Prepare", name).End(&err)
	if name == "" {
		return &OpError{Op: "Prepare", Key: name, Err: ErrKey}
	}
	return client.Transact(ctx, &txReader{embedded: embedded{db}}, name, keys, f)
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
