package client_test

import (
	"testing"
	"time"

	"weensydb"
	"weensydb/client"
)

func TestDialectListener(t *testing.T) {
	db, err := weensydb.Open(weensydb.Config{Cache: true, Weensy: []string{"127.0.0.1:0"}})
	if err != nil {
		t.Fatal(err)
	}
	defer db.Close()
	c, err := client.Open(client.Config{Addr: db.WeensyAddr(), Timeout: time.Minute})
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	if err := c.Set(t.Context(), "k", []byte("v"), client.Flags(7)); err != nil {
		t.Fatal(err)
	}
	if item, err := db.Get(t.Context(), "k"); err != nil || string(item.Value) != "v" || item.Flags != 7 {
		t.Errorf("stored %+v, %v; want v with flags 7", item, err)
	}
}
