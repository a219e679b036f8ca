package embedded

import (
	"errors"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"weensydb"
	"weensydb/internal/testutil"
)

// TestUndeclaredReads: a function reads a and then b, and the database changes in between.
func TestUndeclaredReads(t *testing.T) {
	for _, c := range []struct {
		name        string
		overwritten []string
		wait        time.Duration
		writes      bool
		want        []string // the values that each complete call has seen
	}{
		{name: "only a changes", overwritten: []string{"a"}, want: []string{"old old"}},
		{name: "only a changes before a commit", overwritten: []string{"a"}, writes: true, want: []string{"old old", "new old"}},
		{name: "only b changes", overwritten: []string{"b"}, want: []string{"old new"}},
		{name: "both change", overwritten: []string{"a", "b"}, want: []string{"new new"}},
		{name: "both expire", wait: time.Minute, want: []string{" "}},
	} {
		for _, config := range []weensydb.Config{{InMemory: true}, {Cache: true}} {
			synctest.Test(t, func(t *testing.T) {
				ctx := t.Context()
				db, err := weensydb.Open(config)
				must(t, err)
				defer db.Close()
				must(t, db.Set(ctx, "b", []byte("old"), weensydb.TTL(time.Second)))
				must(t, db.Set(ctx, "a", []byte("old"), weensydb.TTL(time.Second)))
				var seen []string
				first := true
				must(t, db.Update(ctx, nil, func(tx *weensydb.Tx) error {
					a, _ := tx.Get("a")
					if first {
						first = false
						for _, key := range c.overwritten {
							must(t, db.Set(ctx, key, []byte("new")))
						}
						time.Sleep(c.wait)
					}
					b, err := tx.Get("b")
					if errors.Is(err, weensydb.ErrAborted) {
						return err
					}
					seen = append(seen, string(a.Value)+" "+string(b.Value))
					if c.writes {
						return tx.Set("c", nil)
					}
					return nil
				}))
				if !slices.Equal(seen, c.want) {
					t.Errorf("%s, cache %v: the function has seen %q, want %q", c.name, config.Cache, seen, c.want)
				}
			})
		}
	}
}

func TestUndeclaredReadHasTheLimitOfATransaction(t *testing.T) {
	ctx := t.Context()
	db, err := weensydb.Open(weensydb.Config{InMemory: true, Memory: 256 << 20, MaxItemSize: 16 << 20})
	must(t, err)
	defer db.Close()
	must(t, db.Set(ctx, "large", make([]byte, 9<<20)))
	must(t, db.Set(ctx, "small", nil))
	err = db.Update(ctx, nil, func(tx *weensydb.Tx) error {
		tx.Get("small")
		_, err := tx.Get("large")
		return err
	})
	if !errors.Is(err, weensydb.ErrTooLarge) {
		t.Errorf("got %v, want ErrTooLarge", err)
	}
}

func TestUndeclaredReadMutants(t *testing.T) {
	testutil.CatchMutants(t, "../..", []testutil.Mutant{{
		Name: "a newer item is not checked", Test: "TestUndeclaredReads", File: "txreader.go",
		Old: "case c.Result.Position > r.position", New: "case !active && c.Result.Position > r.position",
	}, {
		Name: "a miss is not checked", Test: "TestUndeclaredReads", File: "txreader.go",
		Old: "case err == ErrNotFound:\n\t\treturn false,", New: "case err == ErrNotFound:\n\t\treturn active,",
	}})
}
