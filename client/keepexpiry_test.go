package client_test

import (
	"testing"
	"time"

	"weensydb"
	"weensydb/client"
	"weensydb/internal/testutil"
)

// It is built together with the mutants of Fetch.
var swapMutant = testutil.Mutant{
	Name: "a swap stores the estimated expiry", Test: "TestUnchangedExpiryStays", File: "client/methods.go",
	Old: "if item.keepsExpiry()", New: "if !active && item.keepsExpiry()",
}

func TestUnchangedExpiryStays(t *testing.T) {
	t.Parallel()
	ctx := t.Context()
	for _, skew := range []time.Duration{time.Minute, -time.Minute} {
		db := openServerWith(t, weensydb.Config{Now: func() time.Time { return time.Now().Add(skew) }})
		stored := func() time.Time {
			item, err := db.Get(ctx, "k")
			must(t, err)
			return item.Expiry
		}
		for _, cl := range []*client.Client{openClient(t, db.MemcacheAddr()), openOnce(t, db.MemcacheAddr())} {
			must(t, cl.Set(ctx, "k", nil, client.TTL(time.Hour)))
			want := stored()
			item, err := cl.Get(ctx, "k")
			must(t, err)
			must(t, cl.CompareAndSwap(ctx, item))
			must(t, cl.Update(ctx, []string{"k"}, func(tx *client.Tx) error {
				item, err := tx.Get("k")
				must(t, err)
				return tx.Set("k", nil, client.ExpireAt(item.Expiry))
			}))
			if got := stored(); !got.Equal(want) {
				t.Errorf("with a skew of %v, the expiry has moved by %v", skew, got.Sub(want))
			}

			item, err = cl.Get(ctx, "k")
			must(t, err)
			item.Expiry = item.Expiry.Add(time.Hour)
			must(t, cl.CompareAndSwap(ctx, item))
			if got := stored(); !got.Equal(item.Expiry) {
				t.Errorf("a changed expiry is stored as %v, want %v", got, item.Expiry)
			}
		}
	}
}
