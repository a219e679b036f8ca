package httpapi

import (
	"fmt"
	"strings"
	"testing"

	"weensydb"
	"weensydb/api"
	"weensydb/internal/testutil"
	"weensydb/internal/testutil/clustertest"
)

const quotaMessage = "the quota of the prefix is full"

// checkQuotaErrors expects the quota's message for each kind of write. Only the key free is outside the full quota.
func checkQuotaErrors(t *testing.T, s *stubs, full, free string) {
	t.Helper()
	ctx := t.Context()
	both := operations(put(free, "v"), put(full, "v"))
	for _, id := range []string{"", "id"} {
		for name, err := range map[string]error{
			"put":         errOf(s.kv.Put(ctx, &api.PutRequest{Key: []byte(full), RequestId: id})),
			"transaction": errOf(s.tx.Execute(ctx, &api.ExecuteRequest{Operations: both, RequestId: id})),
			"prepare":     errOf(s.tx.Prepare(ctx, &api.PrepareRequest{Name: "name", Operations: both})),
			"send":        errOf(s.mail.Send(ctx, &api.SendRequest{Mailbox: full, RequestId: id})),
			"lock":        errOf(s.locks.Lock(ctx, &api.LockRequest{Names: []string{full}, Ttl: hour, RequestId: id})),
		} {
			refused(t, api.Reason_REASON_NO_MEMORY, err)
			if !strings.HasSuffix(fmt.Sprint(err), quotaMessage) {
				t.Errorf("%s of %q with the request ID %q: %v", name, full, id, err)
			}
		}
	}
}

func TestErrorNamesTheQuota(t *testing.T) {
	t.Parallel()
	quotas := must(weensydb.LoadQuotas(testutil.TempFile(t, "full: 1B\n")))
	r := newRig(t, weensydb.Config{Quotas: quotas, Memory: 16 << 20, Durability: weensydb.DurabilityNone})
	checkQuotaErrors(t, r.stubs, "full:key", "free")

	var err error
	for i := 0; err == nil; i++ {
		_, err = r.kv.Put(t.Context(), &api.PutRequest{Key: fmt.Append(nil, i), Value: make([]byte, 500_000)})
	}
	if !strings.HasSuffix(err.Error(), "out of memory") {
		t.Errorf("with a full memory: %v", err)
	}
}

func TestErrorNamesTheQuotaOnEveryRoute(t *testing.T) {
	testutil.Heavy(t)
	t.Parallel()
	quotas := must(weensydb.LoadQuotas(testutil.TempFile(t, "full: 1B\n")))
	adjust := func(c *weensydb.Config) { c.Quotas = quotas }
	t.Run("follower", func(t *testing.T) {
		checkQuotaErrors(t, stubsOf(t, clustertest.StartCalm(t, 3, adjust).Follower()), "full:key", "free")
	})
	t.Run("shards", func(t *testing.T) {
		c := clustertest.StartSharded(t, 2, 1, adjust)
		for _, m := range c.Members {
			s := stubsOf(t, m)
			checkQuotaErrors(t, s, c.KeyOn(0, "full:"), c.KeyOn(1, "free"))
			checkQuotaErrors(t, s, c.KeyOn(1, "full:"), c.KeyOn(0, "free"))
		}
	})
}
