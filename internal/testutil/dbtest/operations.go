package dbtest

import (
	"context"
	"errors"
	"strings"
	"testing"

	"weensydb"
	"weensydb/client"
)

// WantError wants err to be an OpError around want that names op and key, or nil if want is.
func WantError(t testing.TB, err error, op, key string, want error) {
	t.Helper()
	var failed *weensydb.OpError
	ownText := op == "Update" && want == client.ErrTooLarge || op == "Prepare" && want == client.ErrDecided // they name the cause instead
	switch {
	case want == nil && err != nil:
		t.Errorf("%v, want no error", err)
	case want == nil:
	case !errors.Is(err, want) || !errors.As(err, &failed):
		t.Errorf("%s %q: %v, want %v", op, key, err, want)
	case failed.Op != op || failed.Key != key:
		t.Errorf("the error names %s %q, want %s %q", failed.Op, failed.Key, op, key)
	case !strings.Contains(err.Error(), op) || !ownText && !strings.Contains(err.Error(), want.Error()):
		t.Errorf("the message is %q, want %s and %q in it", err, op, want)
	}
}

// An Operation is one method, called as simply as can be.
type Operation struct {
	Name, Key string // as an OpError gives them
	Call      func(ctx context.Context, db client.Database) error
}

// OperationsOn are all methods on keys, called with key.
func OperationsOn(key string) []Operation {
	value := []byte("1")
	return []Operation{
		{"Get", key, func(ctx context.Context, db client.Database) error { _, err := db.Get(ctx, key); return err }},
		{"GetMulti", key, func(ctx context.Context, db client.Database) error { _, err := db.GetMulti(ctx, key); return err }},
		{"GetAndTouch", key, func(ctx context.Context, db client.Database) error { _, err := db.GetAndTouch(ctx, key, 0); return err }},
		{"Set", key, func(ctx context.Context, db client.Database) error { return db.Set(ctx, key, value) }},
		{"SetMulti", key, func(ctx context.Context, db client.Database) error {
			return db.SetMulti(ctx, map[string][]byte{key: value})
		}},
		{"DeleteMulti", key, func(ctx context.Context, db client.Database) error { return db.DeleteMulti(ctx, key) }},
		{"IncrementOrAdd", key, func(ctx context.Context, db client.Database) error {
			_, err := db.IncrementOrAdd(ctx, key, 1, 1, 0)
			return err
		}},
		{"Add", key, func(ctx context.Context, db client.Database) error { return db.Add(ctx, key, value) }},
		{"Replace", key, func(ctx context.Context, db client.Database) error { return db.Replace(ctx, key, value) }},
		{"CompareAndSwap", key, func(ctx context.Context, db client.Database) error {
			return db.CompareAndSwap(ctx, client.Item{Key: key, Value: value, CAS: 1})
		}},
		{"Delete", key, func(ctx context.Context, db client.Database) error { return db.Delete(ctx, key) }},
		{"Increment", key, func(ctx context.Context, db client.Database) error { _, err := db.Increment(ctx, key, 1); return err }},
		{"Decrement", key, func(ctx context.Context, db client.Database) error { _, err := db.Decrement(ctx, key, 1); return err }},
		{"Exchange", key + " b", func(ctx context.Context, db client.Database) error { return db.Exchange(ctx, key, "b") }},
		{"Exchange", "b " + key, func(ctx context.Context, db client.Database) error { return db.Exchange(ctx, "b", key) }},
		{"Touch", key, func(ctx context.Context, db client.Database) error { return db.Touch(ctx, key, 0) }},
		{"Update", key, func(ctx context.Context, db client.Database) error {
			return db.Update(ctx, []string{key}, func(tx *client.Tx) error { return tx.Set(key, value) })
		}},
	}
}

// All is the Operation that lists a prefix.
func All(prefix string) Operation {
	return Operation{"All", prefix, func(ctx context.Context, db client.Database) error {
		for _, err := range db.All(ctx, prefix) {
			if err != nil {
				return err
			}
		}
		return nil
	}}
}
