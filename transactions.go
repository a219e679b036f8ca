package weensydb

import (
	"context"
	"time"

	"weensydb/client"
	"weensydb/internal/backend"
	"weensydb/lock"
	"weensydb/store"
)

// Tx is what an Update has read and wants to change: its Get, Set and Delete are
// like those of DB, but nothing happens before the function that got it returns. It
// sees its own changes, and the keys of its Update only.
type Tx = client.Tx

// Update changes several items at one instant, depending on what is in them. It
// reads keys as of one instant and gives them to f, which decides. What f has
// changed is committed if nobody else has changed what f has looked at; otherwise
// nothing happens, and f is called again with what is there then, after a pause,
// until ctx ends. So f must do nothing that cannot be repeated.
//
// If f returns an error, Update returns the same, and nothing has happened. If f
// changes nothing it has seen a consistent state, and is called once. At most about
// 1,000 keys and 8 MiB of values can take part, where a key that f has found to have no item
// counts twice; beyond that it is ErrTooLarge.
func (db *DB) Update(ctx context.Context, keys []string, f func(tx *Tx) error) error {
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
			items[keys[i]] = newItem(keys[i], out.Value, &out.Item)
		}
	}
	return items, nil
}

// Commit gives every change the condition that it was decided under.
func (e embedded) Commit(ctx context.Context, name string, steps []client.Step) error {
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
	if len(requests) > store.MaxRequests {
		return nil, ErrTooLarge
	}
	tx := store.Transaction{Requests: requests, Outcomes: make([]store.Outcome, len(requests)), Name: name}
	c := newCall("Update", store.Transact, "")
	defer c.free()
	c.Request.Tx = &tx
	return tx.Outcomes, e.db.run(ctx, ctx, &c.Call)
}

// appendStep appends what a step asks of the Table: as a client on the network says it.
func appendStep(requests []store.Request, s *client.Step, now int64) []store.Request {
	req := store.Request{Key: []byte(s.Key), HasCompare: s.Guarded && s.Seen != 0, Compare: s.Seen}
	switch {
	case s.Kind == client.Hold:
		req.Op, req.Lock = store.Coordinate, &store.Coordination{Request: lock.Request{Op: lock.Fence, Names: []string{s.Key}, Number: s.Seen}}
	case s.Kind == client.Consume:
		req.Op, req.Lock = store.Coordinate, &store.Coordination{Request: lock.Request{Op: lock.Ack, Names: []string{s.Key}, Number: s.Seen, Token: s.Token}}
	case s.Kind == client.Remove:
		req.Op = store.Delete
	case s.Kind == client.Expect:
		return backend.AppendCheck(requests, req.Key, s.Seen)
	default:
		req.Op, req.Value, req.Flags, req.Expiry = store.Set, s.Value, s.Flags, expiryOf(&s.Properties, now)
		req.HasNewCAS, req.NewCAS = s.Token != 0, s.Token
		if s.Guarded && s.Seen == 0 {
			req.Op = store.Add
		}
	}
	return append(requests, req)
}

// PreparedTx is a transaction that waits for CommitPrepared or AbortPrepared.
type PreparedTx = client.PreparedTx

// Prepare is Update up to the point of no return, for a transaction that others take part in,
// such as other databases. What f has decided is durable then, but has not happened: that is for
// CommitPrepared or AbortPrepared to say, from anywhere and at any time. Until then all of keys
// are held: who wants to read or change one waits, and gets ErrHeld if it takes longer than
// Config.RequestTimeout.
//
// The name is as that of a key, and no other transaction may have had it lately: otherwise the
// error is ErrDecided. If it is ErrUnknownOutcome, abort.
func (db *DB) Prepare(ctx context.Context, name string, keys []string, f func(tx *Tx) error) error {
	if name == "" || len(keys) == 0 {
		return &OpError{Op: "Prepare", Key: name, Err: ErrKey}
	}
	return client.Transact(ctx, embedded{db}, name, keys, f)
}

// CommitPrepared lets a prepared transaction happen, all of it at one instant. It can be called
// again if its outcome was unknown. It returns ErrDecided if the transaction was aborted, and
// ErrNotFound if nobody knows it: either it was never prepared, or it has ended long ago.
func (db *DB) CommitPrepared(ctx context.Context, name string) error {
	return db.finish(ctx, newCall("CommitPrepared", store.Commit, name))
}

// AbortPrepared ends a prepared transaction of which nothing happens. It can be called again,
// and for one that was never prepared: that is refused if it comes later. It returns ErrDecided
// if the transaction was committed.
func (db *DB) AbortPrepared(ctx context.Context, name string) error {
	return db.finish(ctx, newCall("AbortPrepared", store.Abort, name))
}

// Prepared returns the transactions that are prepared, oldest first.
func (db *DB) Prepared(ctx context.Context) ([]PreparedTx, error) {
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
