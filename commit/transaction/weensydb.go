package transaction

import (
	"context"
	"errors"
	"fmt"

	"weensydb/client"
)

// Database is a WeensyDB that is a resource: a *client.Client or a *weensydb.DB. A Branch
// prepares with its method Prepare, and the ID as the name:
//
//	Prepare: func(ctx context.Context, id string) error {
//		return db.Prepare(ctx, id, []string{"account"}, func(tx *client.Tx) error { ... })
//	}
type Database interface {
	CommitPrepared(ctx context.Context, name string) error
	AbortPrepared(ctx context.Context, name string) error
	Prepared(ctx context.Context) ([]client.PreparedTx, error)
}

// On returns db as a Resource. A commit or abort that fails with client.ErrDenied or
// client.ErrAuth leaves the transaction prepared: the Manager logs a warning and retries with
// backoff, so it ends once the user's rights are restored.
func On(db Database) Resource { return database{db} }

type database struct{ db Database }

// Commit is asked for what was prepared only. If the database does not know of it, it was
// committed so long ago that it has forgotten.
func (d database) Commit(ctx context.Context, id string) error {
	err := d.db.CommitPrepared(ctx, id)
	if errors.Is(err, client.ErrNotFound) {
		return nil
	}
	return heuristic(err)
}

func (d database) Abort(ctx context.Context, id string) error {
	return heuristic(d.db.AbortPrepared(ctx, id))
}

// heuristic translates what a database says if the transaction has ended the other way.
func heuristic(err error) error {
	if errors.Is(err, client.ErrDecided) {
		return fmt.Errorf("%w: %w", ErrHeuristic, err)
	}
	return err
}

func (d database) Prepared(ctx context.Context) ([]string, error) {
	all, err := d.db.Prepared(ctx)
	var ids []string
	for _, tx := range all {
		ids = append(ids, tx.Name)
	}
	return ids, err
}
