package main

import (
	"strings"
	"testing"

	"weensydb"
	"weensydb/internal/testutil"
	"weensydb/internal/testutil/dbtest"
)

func TestTransferAndOverdraft(t *testing.T) {
	t.Chdir(t.TempDir())
	t.Setenv("TRANSFER_STORE", "")
	banks := map[string]*weensydb.DB{}
	for _, account := range []string{"alice", "bob"} {
		banks[account] = dbtest.OpenUnsynced(t, weensydb.Config{})
		testutil.Must(t, banks[account].Set(t.Context(), account, []byte("100")))
	}
	east, west := banks["alice"].MemcacheAddr(), banks["bob"].MemcacheAddr()
	testutil.Must(t, transfer(t.Context(), east, west, 70))
	if err := transfer(t.Context(), east, west, 70); err == nil || !strings.Contains(err.Error(), "insufficient") {
		t.Errorf("an overdraft: %v", err)
	}
	for account, want := range map[string]string{"alice": "30", "bob": "170"} {
		if item, err := banks[account].Get(t.Context(), account); string(item.Value) != want {
			t.Errorf("%s has %q, want %s (error: %v)", account, item.Value, want, err)
		}
	}
}
