package client_test

import (
	"testing"
	"time"

	"weensydb"
	"weensydb/client"
	"weensydb/internal/testutil/dbtest"
)

func TestDialectListener(t *testing.T) {
	db := dbtest.Open(t, weensydb.Config{Cache: true, Weensy: []string{"127.0.0.1:0"}})
	c := dbtest.Connect(t, client.Config{Addr: db.WeensyAddr(), Timeout: time.Minute})
	if err := c.Set(t.Context(), "k", []byte("v"), client.Flags(7)); err != nil {
		t.Fatal(err)
	}
	if item, err := db.Get(t.Context(), "k"); err != nil || string(item.Value) != "v" || item.Flags != 7 {
		t.Errorf("stored %+v, %v; want v with flags 7", item, err)
	}
}
