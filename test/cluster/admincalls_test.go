//go:build linux

package cluster

import (
	"testing"

	"weensydb/api"
	"weensydb/internal/testutil"
)

// The calls have no deadline, so an isolated node must end them itself.
func TestAdminCallsInASilentPartition(t *testing.T) {
	testutil.SkipInPlainRun(t)
	t.Parallel()
	w := enterNamespaces(t)
	if w == nil {
		return
	}
	n, ctx := &nemesis{testbed: startTestbed(t, shortTimeout(), func(n *node) {
		w.attach(t, n)
		n.flags = append(n.flags, "--rpc")
	})}, t.Context()
	isolated := n.others(n.settle())[0]
	url := "http://" + isolated.http
	session, err := api.NewStatusServiceClient(&web, url).GetSession(ctx, &api.GetSessionRequest{})
	check(t, err)
	admin := api.NewAdminServiceClient(&web, url)
	calls := []func() (any, error){
		func() (any, error) { return admin.TakeSnapshot(ctx, &api.TakeSnapshotRequest{}) },
		func() (any, error) {
			return api.NewTreeServiceClient(&web, url).CountKeys(ctx, &api.CountKeysRequest{})
		},
		func() (any, error) {
			return admin.TransferLeadership(ctx, &api.TransferLeadershipRequest{Node: session.Node%3 + 1})
		},
	}
	w.cut(n.linksOf(isolated)...)
	failures := make(chan error)
	for _, call := range calls {
		go func() {
			_, err := call()
			failures <- err
		}()
	}
	for range calls {
		err := <-failures
		if t.Log(err); api.FailureOf(err).GetReason() != api.Reason_REASON_UNAVAILABLE {
			t.Errorf("the isolated node replied %v", err)
		}
	}
	w.heal(false)
	for _, call := range calls {
		testutil.Retry(t, func() error {
			_, err := call()
			return err
		})
	}
}
