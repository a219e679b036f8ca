package client_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"weensydb/client"
)

// checkUpdate: each way to depend on a key, with and without a change of it.
func checkUpdate(t *testing.T, db database) {
	ctx := t.Context()
	must(t, db.Set(ctx, "stays", []byte("1"), client.Flags(7), client.TTL(time.Hour)))
	must(t, db.Set(ctx, "goes", []byte("2")))
	must(t, db.Set(ctx, "changes", []byte("3")))
	before, err := db.Get(ctx, "stays")
	must(t, err)
	keys := []string{"stays", "goes", "changes", "comes", "missing", "goes"}
	calls := 0
	must(t, db.Update(ctx, keys, func(tx *client.Tx) error {
		if calls++; calls == 1 {
			must(t, db.Set(ctx, "changes", []byte("4")))
		}
		sum := 0
		for _, key := range keys[:3] {
			n, err := balance(tx, key)
			must(t, err)
			sum += n
		}
		for _, key := range keys[3:5] {
			_, err := tx.Get(key)
			wantError(t, err, "Get", key, client.ErrNotFound)
		}
		must(t, tx.Delete("goes"))
		must(t, tx.Set("changes", []byte(fmt.Sprint(sum)), client.Flags(8)))
		return tx.Set("comes", nil, client.TTL(time.Hour))
	}))
	if calls != 2 {
		t.Errorf("%d calls, want a second after somebody else's change", calls)
	}
	items, err := db.GetMulti(ctx, keys...)
	must(t, err)
	if len(items) != 3 || string(items["changes"].Value) != "7" || items["changes"].Flags != 8 || items["comes"].Expiry.IsZero() {
		t.Errorf("left: %+v", items)
	}
	if it := items["stays"]; it.CAS != before.CAS || it.Flags != 7 || it.Expiry.IsZero() || string(it.Value) != "1" {
		t.Errorf("it was %+v, is %+v", before, it)
	}
}

func checkUpdateLimits(t *testing.T, db database) {
	ctx := t.Context()
	var keys []string
	for i := range 1025 {
		keys = append(keys, fmt.Sprint("key", i))
	}
	all := strings.Join(keys, " ")
	wantError(t, db.Update(ctx, keys, func(*client.Tx) error { return nil }), "Update", all, client.ErrTooLarge)
	fill := func(size int) func(tx *client.Tx) error {
		return func(tx *client.Tx) error {
			for _, key := range keys[:10] {
				must(t, tx.Set(key, make([]byte, size)))
			}
			return nil
		}
	}
	ten := strings.Join(keys[:10], " ")
	wantError(t, db.Update(ctx, keys[:10], fill(1<<20-100)), "Update", ten, client.ErrTooLarge)
	wantError(t, db.Update(ctx, keys[:10], fill(2<<20)), "Update", "key0", client.ErrTooLarge)
	if items, err := db.GetMulti(ctx, keys...); err != nil || len(items) > 0 {
		t.Errorf("left: %d items, %v", len(items), err)
	}
	must(t, db.Update(ctx, keys[:1000], fill(1<<18)))
	if items, err := db.GetMulti(ctx, keys...); err != nil || len(items) != 10 {
		t.Errorf("left: %d items, %v", len(items), err)
	}
	must(t, db.Update(ctx, nil, func(*client.Tx) error { return nil }))
}
