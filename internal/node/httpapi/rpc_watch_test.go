package httpapi

import (
	"fmt"
	"strings"
	"testing"

	"connectrpc.com/connect"

	"weensydb"
	"weensydb/api"
)

func TestWatchChecksTheIdentity(t *testing.T) {
	t.Parallel()
	r, ctx := newRig(t, weensydb.Config{}), t.Context()
	identity := must(r.db.Identity(ctx))
	if listed := must(r.kv.List(ctx, &api.ListRequest{})).Identity; listed != identity {
		t.Errorf("a listing has the identity %q, want %q", listed, identity)
	}
	same := must(r.watch.Watch(ctx, &api.WatchRequest{After: new(uint64(0)), Identity: identity}))
	if !same.Receive() || same.Msg().Identity != identity {
		t.Errorf("the first message is %v (%v)", same.Msg(), same.Err())
	}
	other := must(r.watch.Watch(ctx, &api.WatchRequest{After: new(uint64(0)), Identity: "0123456789abcdef"}))
	other.Receive()
	refused(t, api.Reason_REASON_COMPACTED, other.Err())
}

func TestWatchSendsFragmentsOnRequest(t *testing.T) {
	t.Parallel()
	r, ctx := newRig(t, weensydb.Config{Memory: 256 << 20}), t.Context()
	var keys []string
	for i := range 12 {
		keys = append(keys, fmt.Sprint("k", i))
	}
	if err := r.db.Update(ctx, keys, func(tx *weensydb.Tx) error {
		for _, key := range keys {
			tx.Set(key, make([]byte, 400_000))
		}
		return nil
	}); err != nil {
		t.Fatal(err)
	}
	limited := api.NewWatchServiceClient(r.client, r.url, connect.WithReadMaxBytes(4<<20))
	for want, client := range map[string]api.WatchServiceClient{"2+ 2+ 2+ 2+ 2+ 2": limited, "12": r.watch} {
		stream := must(client.Watch(ctx, &api.WatchRequest{After: new(uint64(0)), Fragments: want != "12"}))
		var got []string
		for more := true; more && stream.Receive(); {
			if m := stream.Msg(); len(m.Changes) > 0 && m.Position == 1 {
				more = m.More
				got = append(got, fmt.Sprint(len(m.Changes), map[bool]string{true: "+"}[more]))
			}
		}
		if strings.Join(got, " ") != want {
			t.Errorf("changes per message: %q, want %q (%v)", got, want, stream.Err())
		}
	}
}
