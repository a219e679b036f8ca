package client

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"weensydb/internal/handshake"
)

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
func (cl *Client) Update(ctx context.Context, keys []string, f func(tx *Tx) error) error {
	return Transact(ctx, network{cl}, "", keys, f)
}

// A Transactor is where Transact reads and commits: a database on the network, or
// one in the program. Its errors are those of an OpError, without that around them.
type Transactor interface {
	// ReadAll returns the items of those keys that have one, all as of one instant.
	ReadAll(ctx context.Context, keys []string) (map[string]Item, error)

	// Commit carries out all steps at one instant, or none: then it returns
	// ErrAborted if the condition of one does not hold. If there is a name, they are only
	// prepared under it.
	Commit(ctx context.Context, name string, steps []Step) error
}

// The bounds of the pauses between attempts to commit.
const (
	firstRetry = time.Millisecond
	maxRetry   = 50 * time.Millisecond
)

// Transact is Update on t or, if there is a name, Prepare: the methods of these names call it.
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
