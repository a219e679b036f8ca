package embedded

import (
	"context"
	"errors"
	"testing"
	"time"

	"weensydb"
	"weensydb/internal/testutil"
)

// TestHeld: who needs a key that a prepared transaction holds gets ErrHeld after
// Config.RequestTimeout, or when its context ends, and otherwise what the transaction has left.
func TestHeld(t *testing.T) {
	db := openEmbedded(t, weensydb.Config{RequestTimeout: 50 * time.Millisecond})
	ctx, cancel := context.WithTimeout(context.Background(), testutil.Timeout)
	defer cancel()
	set := func(tx *weensydb.Tx) error { return tx.Set("k", []byte("new")) }
	must(t, db.Set(ctx, "k", []byte("old")))
	must(t, db.Prepare(ctx, "t", []string{"k"}, set))
	for name, ask := range map[string]func(ctx context.Context) error{
		"Get": func(ctx context.Context) error {
			_, err := db.Get(ctx, "k")
			return err
		},
		"Delete": func(ctx context.Context) error { return db.Delete(ctx, "k") },
		"Update": func(ctx context.Context) error { return db.Update(ctx, []string{"k"}, set) },
		"All": func(ctx context.Context) (err error) {
			for _, err = range db.All(ctx, "") {
			}
			return err
		},
	} {
		if err := ask(ctx); !errors.Is(err, weensydb.ErrHeld) || ctx.Err() != nil {
			t.Errorf("%s: %v", name, err)
		}
		gone, cancel := context.WithCancel(ctx)
		time.AfterFunc(time.Millisecond, cancel)
		if err := ask(gone); !errors.Is(err, weensydb.ErrHeld) && !errors.Is(err, context.Canceled) {
			t.Errorf("%s, cancelled: %v", name, err)
		}
	}
	must(t, db.CommitPrepared(ctx, "t"))
	if it, err := db.Get(ctx, "k"); err != nil || string(it.Value) != "new" {
		t.Errorf("%q, %v", it.Value, err)
	}
}
