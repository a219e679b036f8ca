package httpapi

import (
	"fmt"
	"maps"
	"testing"

	"weensydb"
	"weensydb/api"
	"weensydb/internal/testutil"
)

func (s *stubs) tree() api.TreeServiceClient { return api.NewTreeServiceClient(s.client, s.url) }

// wantCounts adds up all pages of m, and compares the number of keys in each branch. "" stands for the leaves.
func (s *stubs) wantCounts(t *testing.T, m *api.CountKeysRequest, want map[string]uint64) (bytes uint64) {
	t.Helper()
	got := map[string]uint64{}
	for more := true; more; more = m.PageToken != "" {
		page := must(s.tree().CountKeys(t.Context(), m))
		for _, b := range append(page.Branches, &api.Branch{Count: page.Leaves}) {
			got[string(b.Prefix)] += b.Count.Keys
			bytes += b.Count.Bytes
		}
		m.PageToken = page.NextPageToken
	}
	if !maps.Equal(got, want) {
		t.Errorf("%v: got %v, want %v", m, got, want)
	}
	return bytes
}

func TestCountKeys(t *testing.T) {
	t.Parallel()
	r, ctx := newRig(t, weensydb.Config{}), t.Context()
	for _, key := range []string{"a", "a:", "a::", "a:b/c", "a:b/d.e", "\xff/x"} {
		must(r.kv.Put(ctx, &api.PutRequest{Key: []byte(key), Value: make([]byte, 1000)}))
	}
	if bytes := r.wantCounts(t, &api.CountKeysRequest{}, map[string]uint64{"": 1, "a:": 4, "\xff/": 1}); bytes <= 6000 || bytes > 6600 {
		t.Errorf("six values of 1,000 bytes take %d", bytes)
	}
	r.wantCounts(t, &api.CountKeysRequest{Prefix: []byte("a:")}, map[string]uint64{"": 1, "a::": 1, "a:b/": 2})
	r.wantCounts(t, &api.CountKeysRequest{Delimiters: "."}, map[string]uint64{"": 5, "a:b/d.": 1})

	const pastLastBucket, otherOrder = "AQCAEA", "AQAB"
	for _, m := range []*api.CountKeysRequest{{Prefix: make([]byte, 251)}, {Delimiters: "é"}, {Delimiters: "123456789"}, {PageToken: "?"}, {PageToken: pastLastBucket}} {
		refused(t, api.Reason_REASON_INVALID, errOf(r.tree().CountKeys(ctx, m)))
	}
	refused(t, api.Reason_REASON_COMPACTED, errOf(r.tree().CountKeys(ctx, &api.CountKeysRequest{PageToken: otherOrder})))
	undumpable := newRig(t, weensydb.Config{Cache: true, DisableDump: true})
	refused(t, api.Reason_REASON_DENIED, errOf(undumpable.tree().CountKeys(ctx, &api.CountKeysRequest{})))
}

const wideKeys = 70_000

// wideRig returns a cache with two pages of keys, each in a branch of its own.
func wideRig(t *testing.T) *rig {
	r := newRig(t, weensydb.Config{Cache: true})
	for i := range wideKeys {
		must(0, r.db.Set(t.Context(), fmt.Sprint(i, ":x"), nil))
	}
	return r
}

func TestCountKeysIsBounded(t *testing.T) {
	testutil.Heavy(t)
	t.Parallel()
	r := wideRig(t)
	first := must(r.tree().CountKeys(t.Context(), &api.CountKeysRequest{}))
	last := must(r.tree().CountKeys(t.Context(), &api.CountKeysRequest{PageToken: first.NextPageToken}))
	branches, overflow := len(first.Branches)+len(last.Branches), first.Overflow.Keys+last.Overflow.Keys
	if branches != 2000 || overflow != wideKeys-2000 || first.Progress >= 1 || last.Progress != 1 {
		t.Errorf("%d branches, %d further keys, progress %v and %v", branches, overflow, first.Progress, last.Progress)
	}
	testutil.Eventually(t, "the buffer budget is free", func() bool { return r.gate().Budget.Used() == 0 })
}
