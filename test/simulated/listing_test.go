package simulated

import (
	"context"
	"testing"
	"time"

	"weensydb/api"
)

// While a move waits for a long listing, short ones begin at different times. They must leave it a pause afterwards.
func TestListingsAndMoves(t *testing.T) {
	runScript(t, "short listings are staggered", func(s script) {
		members := s.StartSharded(2, 3).Members
		s.fill(members[0], "key", 100, 1)
		kv, long := s.kvClients(members[0])[0], &api.ListRequest{PageSize: 1}
		readPage := func() {
			page, err := kv.List(s.t.Context(), long)
			must(s.t, err)
			long.PageToken = page.NextPageToken
		}
		readPage()
		s.AddShard(2, 3)
		for _, m := range members {
			time.Sleep(400 * time.Millisecond)
			readPage()
			conn := s.dial(m)
			defer s.during(func(ctx context.Context) {
				for ; ctx.Err() == nil; time.Sleep(50 * time.Millisecond) {
					conn.send("delete_prefix absent\n")
					s.wantLine(conn, "DELETED 0")
				}
			})()
		}
		for range 4 {
			time.Sleep(500 * time.Millisecond)
			readPage()
		}
		s.within(10*time.Second, "the moves", func() { s.AwaitBalance() })
	})
}
