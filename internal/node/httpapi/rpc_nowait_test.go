package httpapi

import (
	"fmt"
	"slices"
	"testing"

	"google.golang.org/protobuf/proto"

	"weensydb"
	"weensydb/api"
	"weensydb/internal/testutil/clustertest"
)

// checkNoWait uses a held key with calls that would wait for it without the header.
func checkNoWait(t *testing.T, s *site, key string) {
	ctx, c := t.Context(), s.stubs(t, header("Weensydb-Nowait", "1"))
	must(c.kv.Put(ctx, put(key, "old")))
	var puts []proto.Message
	for i := range 20 {
		puts = append(puts, put(fmt.Sprint(key, i), ""))
	}
	must(c.tx.Prepare(ctx, &api.PrepareRequest{Name: "holder", Operations: operations(append(puts, put(key, "new"))...)}))
	must(c.tx.Prepare(ctx, &api.PrepareRequest{Name: "other", Operations: operations(put("z"+key, ""))}))

	for _, err := range []error{
		errOf(c.kv.Get(ctx, get(key))),
		errOf(c.kv.Put(ctx, &api.PutRequest{Key: []byte(key), RequestId: "id"})),
		errOf(c.kv.Delete(ctx, &api.DeleteRequest{Key: []byte(key)})),
		errOf(c.kv.List(ctx, &api.ListRequest{Prefix: []byte(key)})),
		errOf(api.NewPrefixServiceClient(c.client, c.url).DeletePrefix(ctx, &api.DeletePrefixRequest{Prefix: []byte(key)})),
	} {
		refused(t, api.Reason_REASON_KEY_HELD, err)
	}
	holders := must(c.tx.ListPrepared(ctx, &api.ListPreparedRequest{KeyPrefix: []byte(key)})).Transactions
	if len(holders) != 1 || holders[0].Name != "holder" || holders[0].KeyCount != 21 ||
		!slices.Equal(holders[0].Keys[0], []byte(key)) {
		t.Errorf("the holders of %q are %v", key, holders)
	}
	must(c.tx.Commit(ctx, &api.CommitRequest{Name: "holder"}))
	if value := must(c.kv.Get(ctx, get(key))).Item.Value; string(value) != "new" {
		t.Errorf("the value is %q", value)
	}
}

func TestNoWait(t *testing.T) {
	t.Parallel()
	t.Run("single node", func(t *testing.T) { checkNoWait(t, newRig(t, weensydb.Config{}).site, "k") })
	t.Run("follower", func(t *testing.T) { checkNoWait(t, siteOf(t, clustertest.StartCalm(t, 3, nil).Follower()), "k") })
	t.Run("other shard", func(t *testing.T) {
		c := clustertest.StartSharded(t, 2, 1, nil)
		checkNoWait(t, siteOf(t, c.LeaderOf(1)), "{"+c.KeyOn(0, "k")+"}")
	})
}
