//go:build integration

package simulated

import (
	"context"
	"testing"
	"time"

	"weensydb/client"
)

func TestClientFollowsAMovedNameAsAWhole(t *testing.T) {
	t.Parallel()
	runScript(t, "a wait needs a new connection", func(s script) {
		old, next := s.startAlone(), s.startAlone()
		db, err := client.Open(client.Config{Addr: s.nameOf("db", old).Config.Memcache[0]})
		must(s.t, err)
		defer db.Close()
		time.Sleep(time.Second)

		s.nameOf("db", next)
		result := s.startWait(func(ctx context.Context) error { return unlimitedWaits["receive"](ctx, db) })
		must(s.t, db.Mailbox("x").Send(s.t.Context(), []byte("job")))
		must(s.t, result())
		must(s.t, db.Set(s.t.Context(), "k", []byte("v")))
		s.wantValue(next, "k", "v")
	})
}
