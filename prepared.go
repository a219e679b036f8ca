package weensydb

import (
	"context"
	"time"

	"weensydb/client"
	"weensydb/store"
)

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
	return db.settle(ctx, "CommitPrepared", store.Commit, name)
}

// AbortPrepared ends a prepared transaction of which nothing happens. It can be called again,
// and for one that was never prepared: that is refused if it comes later. It returns ErrDecided
// if the transaction was committed.
func (db *DB) AbortPrepared(ctx context.Context, name string) error {
	return db.settle(ctx, "AbortPrepared", store.Abort, name)
}

func (db *DB) settle(ctx context.Context, method string, op store.Op, name string) error {
	if _, err := db.wait(ctx, ctx, &store.Request{Op: op, Key: []byte(name)}); err != nil {
		return &OpError{Op: method, Key: name, Err: err}
	}
	return nil
}

// Prepared returns the transactions that are prepared, oldest first.
func (db *DB) Prepared(ctx context.Context) ([]PreparedTx, error) {
	held, err := db.listPrepared(ctx)
	if err != nil {
		return nil, &OpError{Op: "Prepared", Err: err}
	}
	now := db.engine.Now()
	var all []PreparedTx
	for _, p := range held {
		all = append(all, PreparedTx{Name: p.Name, Age: time.Duration(max(0, now-p.Since)) * time.Millisecond, Keys: append([]string(nil), p.Keys...)})
	}
	return all, nil
}

func (db *DB) listPrepared(ctx context.Context) ([]store.Holding, error) {
	if err := ctx.Err(); err != nil {
		return nil, err
	}
	db.closeMu.RLock()
	if db.closed {
		db.closeMu.RUnlock()
		return nil, ErrClosed
	}
	if db.config.Cache {
		db.closeMu.RUnlock()
		return nil, ErrNoLog
	}
	held, position := db.engine.Prepared()
	db.closeMu.RUnlock()
	return held, await(ctx, db.engine, db.Failed(), position)
}
