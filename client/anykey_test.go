package client_test

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"weensydb/client"
	"weensydb/internal/testutil/clitest"
)

var encodedKeys = []string{"two words", "k\r\nflush_all\r\n", "nul\x00", " ", strings.Repeat("k ", 93), strings.Repeat("\n", 250)}

// checkEncodedKey calls each method of a Cache, and checks what it has done.
func checkEncodedKey(t *testing.T, db client.Cache, key string) {
	ctx := t.Context()
	must(t, db.Set(ctx, "bystander", nil))
	must(t, db.Add(ctx, key, []byte("7"), client.Flags(3)))
	mustMatch(t, db.Add(ctx, key, nil), client.ErrExists)
	sum, err1 := db.Increment(ctx, key, 5)
	difference, err2 := db.Decrement(ctx, key, 2)
	last, err3 := db.IncrementOrAdd(ctx, key, 1, 0, 0)
	must(t, errors.Join(err1, err2, err3, db.Touch(ctx, key, time.Hour)))
	items, err := db.GetMulti(ctx, "bystander", key)
	must(t, err)
	item := items[key]
	if got := fmt.Sprint(sum, difference, last, item.Flags, item.Expiry.IsZero(), len(items)); got != "12 10 11 3 false 2" {
		t.Errorf("%q: %s", key, got)
	}
	must(t, db.CompareAndSwap(ctx, item))
	must(t, db.Delete(ctx, key))
	mustMatch(t, db.Delete(ctx, key), client.ErrNotFound)
	mustMatch(t, db.Touch(ctx, key, 0), client.ErrNotFound)
	mustMatch(t, errOf(db.Increment(ctx, key, 1)), client.ErrNotFound)

	must(t, errOf(client.Fetch(ctx, db, key, time.Hour, returning("loaded"))))
	if item, err := db.GetAndTouch(ctx, key, 0); err != nil || string(item.Value) != `"loaded"` {
		t.Errorf("%q: Fetch has left %q, %v", key, item.Value, err)
	}
	must(t, db.DeleteMulti(ctx, key, "bystander", key))
	mustMatch(t, errOf(db.Get(ctx, key)), client.ErrNotFound)
}

func checkEncodedKeys(t *testing.T, db database) {
	for _, key := range encodedKeys {
		checkEncodedKey(t, db, key)
		checkOutcomesOf(t, db, key)
		ctx, cancel := context.WithTimeout(t.Context(), longWait) // The above takes many fsyncs.
		defer cancel()
		start, err := db.Position(ctx)
		must(t, err)
		must(t, db.Set(ctx, key, nil))
		for event, err := range db.Watch(ctx, key, client.After(start)) {
			must(t, err)
			if len(event.Changes) > 0 && event.Changes[0].Item.Key == key {
				break
			}
		}
		if n, err := db.DeletePrefix(ctx, key); n != 1 || err != nil {
			t.Errorf("DeletePrefix(%q) = %d, %v", key, n, err)
		}
	}
	for _, err := range db.Election("two words").Observe(t.Context()) {
		mustMatch(t, err, client.ErrKey)
		break
	}
}

// checkEncodedTransaction has each kind of step.
func checkEncodedTransaction(t *testing.T, db jobDatabase, name, key string) {
	ctx := t.Context()
	kept, touched, deleted, added := name+" kept", name+"\ntouched", name+"\x00deleted", name+"\radded"
	must(t, db.SetMulti(ctx, map[string][]byte{key: []byte("plain"), kept: nil, touched: nil, deleted: nil}))
	must(t, db.Update(ctx, nil, func(tx *client.Tx) error {
		tx.Get(name + " missing")
		return errors.Join(errOf(tx.Get(kept)), tx.Touch(touched, time.Hour), tx.Delete(deleted), tx.Add(added, []byte("new")))
	}))
	must(t, db.Exchange(ctx, key, touched))
	items, err := db.GetMulti(ctx, kept, touched, deleted, added)
	must(t, err)
	if it := items[touched]; len(items) != 3 || string(items[added].Value) != "new" || it.Expiry.IsZero() || string(it.Value) != "plain" {
		t.Errorf("left: %+v", items)
	}
}

func TestEncodedKeysInMemcached(t *testing.T) {
	t.Parallel()
	ctx, addr := t.Context(), clitest.Memcached(t)
	fleet, _ := openFleet(t, addr)
	for _, db := range []client.Cache{openClient(t, addr), fleet} {
		for _, key := range encodedKeys[:len(encodedKeys)-1] {
			checkEncodedKey(t, db, key)
		}
		long, request := strings.Repeat("k", 186)+" ", []byte("flush_all")
		must(t, db.Set(ctx, "bystander", nil))
		wantError(t, db.Set(ctx, long, request), "Set", long, client.ErrKey)
		wantError(t, db.SetMulti(ctx, map[string][]byte{"a": nil, long: request}), "SetMulti", long, client.ErrKey)
		wantError(t, errOf(db.GetMulti(ctx, "a", long)), "GetMulti", long, client.ErrKey)
		must(t, errOf(db.Get(ctx, "bystander")))
	}
}
