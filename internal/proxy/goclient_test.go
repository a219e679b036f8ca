package proxy

import (
	"errors"
	"testing"
	"time"

	"weensydb"
	"weensydb/client"
	"weensydb/internal/testutil"
	"weensydb/internal/testutil/dbtest"
)

func TestEncodedKeysAndMessageNumbers(t *testing.T) {
	ctx, r := t.Context(), startProxy(t, openServer(t, weensydb.Config{}).MemcacheAddr())
	db := dbtest.Connect(t, client.Config{Addr: r.addr})
	defer db.Close()
	testutil.Must(t, db.Set(ctx, "a b", []byte("1")))
	var first, last uint64
	testutil.Must(t, db.Update(ctx, nil, func(tx *client.Tx) error {
		tx.Increment("a b", 1)
		tx.Add("c\nd", nil)
		return errors.Join(tx.Schedule("box", nil, time.Hour, &first), tx.Schedule("box", nil, 0, &last))
	}))
	if n, err := db.Increment(ctx, "a b", 1); n != 3 {
		t.Errorf("the counter is %d: %v", n, err)
	}
	box := db.Mailbox("box")
	testutil.Must(t, errors.Join(db.Delete(ctx, "c\nd"), box.Cancel(ctx, first), box.Cancel(ctx, last)))
}
