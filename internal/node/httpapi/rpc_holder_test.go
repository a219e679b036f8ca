package httpapi

import (
	"strings"
	"testing"

	"weensydb"
	"weensydb/api"
)

func TestHolderIsOnlyALabel(t *testing.T) {
	t.Parallel()
	ctx, r := t.Context(), newRig(t, weensydb.Config{})
	for _, ids := range [][2]string{{"", ""}, {"a", "b"}, {"c", ""}} {
		holder := strings.Repeat("é/", 42) + "@/" // the longest
		m := &api.LockRequest{Names: []string{"l"}, Ttl: hour, Holder: holder, RequestId: ids[0]}
		granted := must(r.locks.Lock(ctx, m))
		m.RequestId = ids[1]
		refused(t, api.Reason_REASON_BUSY, errOf(r.locks.Lock(ctx, m)))
		if got := must(r.locks.ListLocks(ctx, &api.ListLocksRequest{})).Locks[0].Holder; got != holder {
			t.Errorf("the holder is %q", got)
		}
		must(r.locks.Unlock(ctx, &api.UnlockRequest{Lease: granted.Lease}))
	}

	must(r.locks.Lock(ctx, &api.LockRequest{Names: []string{"l"}, Ttl: hour, RequestId: "@other/id"}))
	if got := must(r.locks.ListLocks(ctx, &api.ListLocksRequest{})).Locks[0].Holder; got != "" {
		t.Errorf("a request ID has named the holder %q", got)
	}
	for _, holder := range []string{"a b", "a\r\nb", "\x1b[2J", "a\u00a0b", strings.Repeat("h", 129)} {
		m := &api.LockRequest{Names: []string{"free"}, Ttl: hour, Holder: holder}
		refused(t, api.Reason_REASON_INVALID, errOf(r.locks.Lock(ctx, m)))
	}
}

func TestRetryOfAWaitingHolderKeepsItsPlace(t *testing.T) {
	t.Parallel()
	ctx, r := t.Context(), newRig(t, weensydb.Config{})
	held := must(r.locks.Lock(ctx, &api.LockRequest{Names: []string{"l"}, Ttl: hour}))
	wait := func(id string) func() (*api.LockResponse, error) {
		m := &api.LockRequest{Names: []string{"l"}, Ttl: hour, Wait: hour, Holder: "host", RequestId: id}
		return later(func() (*api.LockResponse, error) { return r.locks.Lock(ctx, m) })
	}
	first := wait("id")
	r.awaitWaiters(t, 1)
	behind := wait("")
	r.awaitWaiters(t, 2)
	retry := wait("id")
	refused(t, api.Reason_REASON_BUSY, errOf(first()))
	must(r.locks.Unlock(ctx, &api.UnlockRequest{Lease: held.Lease}))
	granted := must(retry())
	same(t, must(wait("id")()).Lease, granted.Lease)
	must(r.locks.Unlock(ctx, &api.UnlockRequest{Lease: granted.Lease}))
	if next := must(behind()); next.Fence <= granted.Fence {
		t.Errorf("fence %d follows %d", next.Fence, granted.Fence)
	}
}
