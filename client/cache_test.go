package client_test

import (
	"testing"

	"weensydb"
	"weensydb/client"
	"weensydb/internal/testutil/dbtest"
)

// TestCache: a cache says that it has no locks and mailboxes.
func TestCache(t *testing.T) {
	server := dbtest.Open(t, weensydb.Config{Cache: true, Memcache: []string{"127.0.0.1:0"}, Weensy: []string{"127.0.0.1:0"}})
	for _, db := range []database{server, openClient(t, server.MemcacheAddr()), openClient(t, server.WeensyAddr())} {
		ctx := t.Context()
		_, err := db.Mutex("a").Lock(ctx)
		wantError(t, err, "Lock", "a", client.ErrNoLog)
		_, err = db.Election("a").Campaign(ctx, nil)
		wantError(t, err, "Campaign", "a", client.ErrNoLog)
		wantError(t, db.Mailbox("a").Send(ctx, nil), "Send", "a", client.ErrNoLog)
		_, err = db.Mailbox("a").Receive(ctx)
		wantError(t, err, "Receive", "a", client.ErrNoLog)
	}
}
