package client

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"weensydb/internal/clients/handshake"
	"weensydb/internal/clients/hook"
)

// Update runs f as an optimistic transaction over keys. It reads a consistent snapshot of the keys,
// calls f, and commits f's changes atomically if no key that f read has changed since. After a
// conflict it pauses and calls f again with a new snapshot, until ctx is done, so f must be safe to
// run more than once.
//
// If f returns an error, Update commits nothing and returns that error. If f makes no changes, it
// is called only once. A transaction is limited to about 1,000 keys and 8 MiB of values, where a
// key that f found missing counts twice. A larger one fails with ErrTooLarge.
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
	fail := func(err error) error { return &OpError{"Update", strings.Join(keys, " "), err} }
	if name != "" {
		fail = func(err error) error { return &OpError{"Prepare", name, err} }
	}
	retry := handshake.NewBackoff(firstRetry, maxRetry)
	for {
		items, err := t.ReadAll(ctx, keys)
		if err != nil {
			return fail(err)
		}
		tx := newTx(keys, items)
		if err := f(tx); err != nil {
			return err
		}
		if name != "" {
			if len(tx.sends) > 0 {
				return fail(errPreparedSend)
			}
			if err := tx.guardAll(); err != nil {
				return fail(err)
			}
		}
		steps := tx.steps(name != "")
		if len(steps) == 0 {
			return nil
		}
		err = t.Commit(ctx, name, steps)
		switch {
		case err == nil:
			return nil
		case !errors.Is(err, ErrAborted), errors.Is(err, ErrUnknownOutcome):
			return fail(err)
		case !retry.Pause(ctx):
			return fail(fmt.Errorf("%w: %w", ErrAborted, ctx.Err()))
		}
	}
}
