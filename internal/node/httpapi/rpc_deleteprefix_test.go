package httpapi

import (
	"strings"
	"testing"

	"weensydb"
	"weensydb/api"
)

func TestDeletePrefix(t *testing.T) {
	t.Parallel()
	r, ctx := newRig(t, weensydb.Config{}), t.Context()
	request := func(prefix string) *api.DeletePrefixRequest { return &api.DeletePrefixRequest{Prefix: []byte(prefix)} }
	for _, key := range []string{"p \x00", "p 1", "p"} {
		must(r.kv.Put(ctx, &api.PutRequest{Key: []byte(key)}))
	}
	refused(t, api.Reason_REASON_INVALID, errOf(r.prefix.DeletePrefix(ctx, request(""))))
	refused(t, api.Reason_REASON_INVALID, errOf(r.prefix.DeletePrefix(ctx, request(strings.Repeat("p", 251)))))
	same(t, must(r.prefix.DeletePrefix(ctx, request("p "))), &api.DeletePrefixResponse{Deleted: 2})
	must(r.kv.Get(ctx, get("p")))
	refused(t, api.Reason_REASON_DENIED, errOf(newRig(t, weensydb.Config{DisableFlush: true}).prefix.DeletePrefix(ctx, request("p"))))
}
