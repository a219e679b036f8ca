package httpapi

import (
	"fmt"
	"testing"

	"weensydb/api"
	"weensydb/internal/testutil"
	"weensydb/internal/testutil/clustertest"
)

func TestListAcrossShards(t *testing.T) {
	t.Parallel()
	const keys = 30
	c, ctx := clustertest.StartSharded(t, 2, 1, nil), t.Context()
	var nodes []api.KVServiceClient
	var s *site
	for _, m := range c.Members {
		s = serve(t, Options{})
		s.SetNode(m.Node)
		nodes = append(nodes, s.stubs(t).kv)
	}
	for i := range keys {
		must(nodes[0].Put(ctx, put(fmt.Sprint("k", i), "v")))
	}
	seen, last := map[string]bool{}, new(api.ListResponse)
	for i := 0; i == 0 || last.NextPageToken != ""; i++ {
		page := must(nodes[i%2].List(ctx, &api.ListRequest{PageSize: 1, PageToken: last.NextPageToken}))
		for _, it := range page.Items {
			if i > 0 && string(it.Key) <= string(last.Items[0].Key) {
				t.Fatalf("%v follows %v", page, last)
			}
			seen[string(it.Key)] = true
		}
		last = page
	}
	if len(seen) != keys || last.Progress != 1 {
		t.Errorf("listed %d keys, up to %v", len(seen), last.Progress)
	}

	s.stubs(t).wantCounts(t, &api.CountKeysRequest{Delimiters: "k"}, map[string]uint64{"": 0, "k": keys})

	token, leader := must(nodes[0].List(ctx, &api.ListRequest{PageSize: 1})).NextPageToken, c.Leader()
	refused(t, api.Reason_REASON_INVALID, errOf(nodes[0].List(ctx, &api.ListRequest{PageToken: token + ".x"})))
	moved := leader.Catalog().Moved
	must(0, leader.Admin().RemoveShard(ctx, 1))
	testutil.Eventually(t, "slots have moved", func() bool { return leader.Catalog().Moved != moved })
	if rest := must(nodes[0].List(ctx, &api.ListRequest{PageToken: token})); len(rest.Items) != keys-1 {
		t.Errorf("%d keys follow the first after a move", len(rest.Items))
	}
}
