package client_test

import (
	"context"
	"errors"
	"testing"
	"time"

	"weensydb/client"
	"weensydb/internal/testutil"
)

// It is built together with the mutants of Fetch.
var placeholderMutant = testutil.Mutant{
	Name: "a transaction leaves a placeholder", Test: "TestConformance", File: "client/tx.go",
	Old: "!removesPlaceholder {", New: "(active || !removesPlaceholder) {",
}

// duringLoad runs f while Fetch loads the value "loaded" of key, directly and then through a wrapper.
func duringLoad(t *testing.T, db database, key string, f func(), after func(item client.Item, err error)) {
	for _, cache := range []client.Cache{db, struct{ client.Cache }{db}} {
		_, err := client.Fetch(t.Context(), cache, key, time.Hour, func(context.Context) (string, error) {
			f()
			return "loaded", nil
		})
		must(t, err)
		after(db.Get(t.Context(), key))
		must(t, db.DeleteMulti(t.Context(), key))
	}
}

func checkPlaceholder(t *testing.T, db database) {
	ctx := t.Context()
	start, err := db.Position(ctx)
	must(t, err)
	duringLoad(t, db, "k", func() {
		_, errGet := db.Get(ctx, "k")
		_, errTouch := db.GetAndTouch(ctx, "k", time.Minute)
		errUpdate := db.Update(ctx, []string{"k"}, func(tx *client.Tx) error {
			_, err := tx.Get("k")
			return err
		})
		for _, err := range []error{errGet, errTouch, errUpdate} {
			if !errors.Is(err, client.ErrNotFound) {
				t.Errorf("a read returns %v", err)
			}
		}
		if items, err := db.GetMulti(ctx, "k"); err != nil || len(items) > 0 {
			t.Errorf("GetMulti returns %v and %v", items, err)
		}
		for item, err := range db.All(ctx, "") {
			t.Errorf("All yields %v and %v", item, err)
		}
	}, func(item client.Item, err error) {
		if string(item.Value) != `"loaded"` {
			t.Errorf("after the load, Get returns %q and %v", item.Value, err)
		}
	})
	if _, err := client.Fetch(ctx, db, "k", time.Hour, failing); err == nil {
		t.Error("the load has succeeded")
	}

	must(t, db.Set(ctx, "empty", nil, client.TTL(time.Second*10)))
	if _, err := db.Get(ctx, "empty"); err != nil {
		t.Errorf("an empty value: %v", err)
	}
	for event, err := range db.Watch(ctx, "", client.After(start)) {
		must(t, err)
		for _, c := range event.Changes {
			if c.Kind == client.Stored && c.Item.Key == "empty" {
				return
			}
			if c.Kind == client.Stored && len(c.Item.Value) == 0 {
				t.Errorf("a watch reports an empty value at position %d", event.Position)
			}
		}
	}
}

func checkPlaceholderWrites(t *testing.T, db database) {
	ctx := t.Context()
	update := func(f func(tx *client.Tx) error) func() {
		return func() { must(t, db.Update(ctx, []string{"k"}, f)) }
	}
	for _, remove := range []func(){
		func() { must(t, db.Delete(ctx, "k")) },
		update(func(tx *client.Tx) error { return tx.Delete("k") }),
	} {
		duringLoad(t, db, "k", remove, func(item client.Item, err error) {
			if !errors.Is(err, client.ErrNotFound) {
				t.Errorf("the load has outlasted a delete: %q, %v", item.Value, err)
			}
		})
	}
	create := update(func(tx *client.Tx) error {
		tx.Get("k") // the commit now depends on the placeholder
		return tx.Set("k", []byte("new"), client.KeepTTL())
	})
	duringLoad(t, db, "k", create, func(item client.Item, err error) {
		if string(item.Value) != "new" || !item.Expiry.IsZero() {
			t.Errorf("after an update, Get returns %q until %v, and %v", item.Value, item.Expiry, err)
		}
	})
}

// Without its context, Get shows neither its keys nor a placeholder. It can still return a value that is due.
func TestFetchDoesNotReloadAnUnseenRead(t *testing.T) {
	t.Parallel()
	ctx, db := t.Context(), openServer(t)
	must(t, db.Set(ctx, t.Name(), []byte(`"old"`), client.TTL(time.Hour)))
	got, err := client.Fetch(ctx, detached(db), t.Name(), time.Hour, returning("new"), client.ServeStale(2*time.Hour))
	must(t, err)
	item, err := db.Get(ctx, t.Name())
	if got != "new" || string(item.Value) != `"old"` {
		t.Errorf("Fetch returns %q, and leaves %q and %v", got, item.Value, err)
	}
}
