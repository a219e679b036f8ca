package simulated

import (
	"cmp"
	"context"
	"testing"
	"time"

	"weensydb/api"
	"weensydb/internal/testutil"
)

// While a move waits for a long scan, short ones begin at different times. They must leave it a pause afterwards.
func TestListingsAndMoves(t *testing.T) {
	testutil.SoakOnly(t) // see TestOrderedListings
	runScript(t, "short listings are staggered", func(s script) {
		members := s.StartSharded(2, 3).Members
		s.fill(members[0], "key", 100, 1)
		tree := api.NewTreeServiceClient(s.httpClient(), s.serveHTTP(members[0]))
		long := new(api.CountKeysRequest)
		readPage := func() { // After the first, it reads the second one again and again.
			page, err := tree.CountKeys(s.t.Context(), long)
			must(s.t, err)
			long.PageToken = cmp.Or(long.PageToken, page.NextPageToken)
		}
		readPage()
		s.AddShard(2, 3)
		for _, m := range members {
			time.Sleep(400 * time.Millisecond)
			readPage()
			conn := s.dial(m)
			defer s.during(func(ctx context.Context) {
				for ; ctx.Err() == nil; time.Sleep(50 * time.Millisecond) {
					conn.send("keys prefix absent\n")
					s.wantLine(conn, "END")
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
