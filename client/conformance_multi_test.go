package client_test

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"weensydb/client"
	"weensydb/internal/testutil"
)

// numbered returns n items whose values are their keys.
func numbered(prefix string, n int) (values map[string][]byte, keys []string) {
	values = map[string][]byte{}
	for i := range n {
		keys = append(keys, fmt.Sprint(prefix, i))
		values[keys[i]] = []byte(keys[i])
	}
	return values, keys
}

// wantTTL compares to the hour. A ttl of 0 means no expiry.
func wantTTL(t *testing.T, db client.Cache, key string, ttl time.Duration) {
	t.Helper()
	item, err := db.Get(t.Context(), key)
	if err != nil || item.Expiry.IsZero() != (ttl == 0) || ttl != 0 && time.Until(item.Expiry).Round(time.Hour) != ttl {
		t.Errorf("%s expires at %v (%v), want in %v", key, item.Expiry, err, ttl)
	}
}

func checkWriteMulti(t *testing.T, db database) {
	ctx := t.Context()
	values, keys := numbered("k", 2000)
	must(t, errors.Join(db.SetMulti(ctx, nil), db.DeleteMulti(ctx), db.SetMulti(ctx, values, client.Flags(7), client.TTL(time.Hour))))
	wantError(t, db.DeleteMulti(ctx, "k0", ""), "DeleteMulti", "", client.ErrKey)
	items, err := db.GetMulti(ctx, keys...)
	must(t, err)
	for _, key := range keys {
		if item := items[key]; string(item.Value) != key || item.Flags != 7 || item.Expiry.IsZero() {
			t.Fatalf("%s is %+v", key, item)
		}
	}
	must(t, db.DeleteMulti(ctx, append([]string{"missing", "k1"}, keys[1:]...)...))
	if items, err = db.GetMulti(ctx, keys...); err != nil || len(items) != 1 {
		t.Errorf("%d items are left (%v), want 1", len(items), err)
	}
	wantError(t, db.SetMulti(ctx, map[string][]byte{"small": nil, "large": make([]byte, 2<<20)}), "SetMulti", "large", client.ErrTooLarge)
}

// checkWriteMultiHeld checks that waiting for one key does not repeat the writes of the others.
func checkWriteMultiHeld(t *testing.T, db database) {
	ctx := t.Context()
	must(t, db.Set(ctx, "free", nil))
	must(t, db.Prepare(ctx, "tx", []string{"held"}, func(tx *client.Tx) error { return tx.Set("held", nil) }))
	result := make(chan error, 1)
	go func() { result <- db.DeleteMulti(ctx, "free", "held") }()
	testutil.RetryOn(t, client.ErrNotStored, func() error { return db.Add(ctx, "free", []byte("new")) })
	must(t, db.CommitPrepared(ctx, "tx"))
	must(t, <-result)
	wantValue(t, db, "free", "new")
	must(t, db.Add(ctx, "held", nil))
}

func checkIncrementOrAdd(t *testing.T, db database) {
	for i, want := range []uint64{10, 13} {
		if n, err := db.IncrementOrAdd(t.Context(), "n", 3, 10, time.Duration(i+1)*time.Hour); n != want || err != nil {
			t.Errorf("got %d, %v, want %d", n, err, want)
		}
		wantTTL(t, db, "n", time.Hour)
	}
	_, err := db.IncrementOrAdd(t.Context(), "forever", 1, 0, 0)
	must(t, errors.Join(err, db.Set(t.Context(), "text", []byte("x"))))
	wantTTL(t, db, "forever", 0)
	_, err = db.IncrementOrAdd(t.Context(), "text", 1, 1, 0)
	wantError(t, err, "IncrementOrAdd", "text", client.ErrNotNumber)
}

func checkKeepTTL(t *testing.T, db database) {
	ctx, keep := t.Context(), []client.Option{client.KeepTTL(), client.TTL(9 * time.Hour)}
	must(t, db.SetMulti(ctx, map[string][]byte{"kept": nil, "touched": nil, "deleted": nil, "twice": nil}, client.TTL(time.Hour)))
	must(t, errors.Join(db.Set(ctx, "forever", nil), db.Replace(ctx, "kept", nil, keep...)))
	keys, hours := strings.Fields("kept touched deleted twice forever missing"), []time.Duration{1, 2, 9, 3, 0, 9}
	must(t, db.Update(ctx, keys, func(tx *client.Tx) error {
		must(t, errors.Join(db.Touch(ctx, "touched", 2*time.Hour), tx.Delete("deleted"), tx.Set("twice", nil, client.TTL(3*time.Hour))))
		for _, key := range keys {
			must(t, tx.Set(key, []byte("new"), keep...))
		}
		if item, _ := tx.Get("kept"); time.Until(item.Expiry).Round(time.Hour) != time.Hour {
			t.Errorf("the transaction sees the expiry %v", item.Expiry)
		}
		return nil
	}))
	for i, key := range keys {
		wantValue(t, db, key, "new")
		wantTTL(t, db, key, hours[i]*time.Hour)
	}
}

func checkStats(t *testing.T, db database) {
	ctx := t.Context()
	must(t, errors.Join(db.Ping(ctx), db.Set(ctx, "k", make([]byte, 1000))))
	_, err := db.GetMulti(ctx, "k", "k", "a", "b", "c")
	must(t, err)
	if s, err := db.Stats(ctx); err != nil || s.Items != 1 || s.Hits != 2 || s.Misses != 3 || s.Bytes/1000 != 1 || s.Limit < 128<<20 {
		t.Errorf("got %+v, %v", s, err)
	}
	ended, cancel := context.WithCancel(ctx)
	cancel()
	wantError(t, db.Ping(ended), "Ping", "", context.Canceled)
	must(t, db.Close())
	wantError(t, db.Ping(ctx), "Ping", "", client.ErrClosed)
	_, err = db.Stats(ctx)
	wantError(t, err, "Stats", "", client.ErrClosed)
}

// wantCause wants an error that matches want, and whose cause contains text.
func wantCause(t *testing.T, err, want error, text string) {
	t.Helper()
	if !errors.Is(err, want) || !strings.Contains(err.Error(), text) {
		t.Errorf("got %v, want %q with %q", err, want, text)
	}
}

func checkCauses(t *testing.T, db database) {
	ctx := t.Context()
	for count, size := range map[int]int{2000: 1, 10: 1e6} {
		_, keys := numbered("k", count)
		wantCause(t, db.Update(ctx, keys, func(tx *client.Tx) error {
			for _, key := range keys {
				must(t, tx.Set(key, make([]byte, size)))
			}
			return nil
		}), client.ErrTooLarge, `": the transaction exceeds the limit of 1,024 keys or 8 MiB`)
	}
	setting := "Config.MaxItemSize is 1048576"
	if _, remote := db.(*client.Client); remote {
		setting = "--max-item-size"
	}
	wantCause(t, db.Set(ctx, "k", make([]byte, 2<<20)), client.ErrTooLarge, setting)
	must(t, db.Prepare(ctx, "tx", []string{"a"}, func(*client.Tx) error { return nil }))
	wantCause(t, db.Prepare(ctx, "tx", []string{"b"}, func(*client.Tx) error { return nil }), client.ErrDecided, "this name")
}
