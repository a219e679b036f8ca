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

// A Transactor is the database, remote or embedded, on which [Transact] runs. Its errors are not
// wrapped in an OpError.
type Transactor interface {
	// ReadAll returns a consistent snapshot of keys, and omits the missing ones. A placeholder of
	// Fetch is returned with flags that mark it, so that the commit can depend on its token.
	ReadAll(ctx context.Context, keys []string) (map[string]Item, error)

	// Commit applies all steps atomically. If a step's condition does not hold, it applies none and
	// returns ErrAborted. If name is not empty, it only prepares the steps under that name.
	Commit(ctx context.Context, name string, steps []Step) error
}

// The bounds of the pauses between attempts to commit.
const (
	firstRetry = time.Millisecond
	maxRetry   = 50 * time.Millisecond
)

// Transact implements Update on t or, if name is not empty, Prepare.
func Transact(ctx context.Context, t Transactor, name string, keys []string, f func(tx *Tx) error) error {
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
		if err := tx.checkSends(t, name); err != nil {
			return fail(err)
		}
		if name != "" {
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
