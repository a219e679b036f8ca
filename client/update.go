package client

import (
	"context"
	"errors"
	"fmt"
	"time"

	"weensydb/internal/base/errs"
	"weensydb/internal/clients/handshake"
	"weensydb/internal/clients/hook"
)

// Update runs f as an optimistic transaction, which may use any key. It calls f, and commits f's changes atomically
// if no key that f read has changed since. After a conflict it pauses and calls f again, until ctx is done, so f must
// be safe to run more than once. The reads of f are consistent, as if they were one atomic read.
//
// keys may be nil. They are read in one request before f is called, which is faster than a request for each. A retry
// also reads ahead the keys that the previous call of f has read. If f changes nothing and reads no key outside
// keys, it is called only once.
//
// If f returns an error, Update commits nothing and returns that error. An error that has doomed the [Tx] is also
// reported, even if f ignores it. A transaction is limited to about 1,000 keys and 8 MiB of values, where a key that f
// found missing or has only touched counts twice. A larger one fails with ErrTooLarge.
func (cl *Client) Update(ctx context.Context, keys []string, f func(tx *Tx) error) (err error) {
	defer hook.Start(ctx, cl.config.Hook, "Update", keys...).End(&err)
	return Transact(ctx, network{cl}, "", keys, f)
}

// The bounds of the pauses between attempts to commit.
const (
	firstRetry = time.Millisecond
	maxRetry   = 50 * time.Millisecond
)

// Transact implements Update on t or, if name is not empty, Prepare. It is exported only for package weensydb, which
// cannot make a Tx by itself. Applications use [Client.Update] and [Client.Prepare].
func Transact(ctx context.Context, t Coordinator, name string, keys []string, f func(tx *Tx) error) error {
	var learned []string
	var conflict error // the latest
	for retry := handshake.NewBackoff(firstRetry, maxRetry); ; {
		tx := &Tx{ctx: ctx, db: t}
		if tx.err = tx.prefetch(keys, learned); tx.err == nil {
			if err := f(tx); err != nil && !errors.Is(tx.err, ErrAborted) {
				if tx.err == nil {
					return err
				}
				err = explain(err, tx.err, transactionError(name, keys, tx.err))
				if conflict != nil && ctx.Err() != nil {
					return fmt.Errorf("%w: %w", conflict, err)
				}
				return err
			}
		}
		err := tx.err
		if err == nil {
			err = tx.commit(name, keys)
		}
		switch {
		case err == nil:
			return nil
		case errors.Is(err, ErrUnknownOutcome):
		case errors.Is(err, ErrAborted):
			if conflict, learned = err, tx.guarded(); retry.Pause(ctx) {
				continue
			}
			err = fmt.Errorf("%w: %w", conflict, ctx.Err())
		case conflict != nil && ctx.Err() != nil:
			err = fmt.Errorf("%w: %w", conflict, err)
		}
		return transactionError(name, keys, err)
	}
}

// explain adds a report to the error of the function, unless that shows the cause that has doomed the transaction.
func explain(err, cause, report error) error {
	switch {
	case errors.Is(err, cause):
		return err
	case errors.Is(err, ErrNotFound): // An outage must not look like a miss.
		return fmt.Errorf("%v: %w", err, report)
	}
	return fmt.Errorf("%w: %w", err, report)
}

// commit commits the changes or, if name is not empty, prepares them and holds all of keys.
func (tx *Tx) commit(name string, keys []string) error {
	if name != "" {
		if len(tx.sends) > 0 {
			return errs.At(tx.sends[0].Key, errPreparedSend)
		}
		if err := tx.guardAll(keys); err != nil {
			return err
		}
	}
	steps := tx.steps(name != "")
	switch {
	case len(steps) > 0:
		return tx.db.Commit(tx.ctx, name, steps)
	case name != "":
		return fmt.Errorf("%w: a prepared transaction needs at least one key", ErrKey)
	}
	return nil
}

// transactionError returns the OpError of an Update or, if name is not empty, of a Prepare.
func transactionError(name string, keys []string, err error) error {
	if name == "" {
		return opError("Update", keys, err)
	}
	if fault, ok := errors.AsType[*errs.Fault](err); ok && fault.Name != name {
		err = fmt.Errorf("%.251q: %w", fault.Name, err)
	}
	return &OpError{"Prepare", name, err}
}
