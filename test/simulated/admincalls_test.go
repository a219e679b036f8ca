package simulated

import (
	"context"
	"net"
	"net/http"
	"sync"
	"testing"
	"time"

	"weensydb/api"
	"weensydb/internal/backend/config"
	"weensydb/internal/base/sys/network"
	"weensydb/internal/node/httpapi"
	"weensydb/internal/testutil/clustertest"
)

// The calls have no deadline, so an isolated node must end them itself.
func TestAdminCallsInASilentPartition(t *testing.T) {
	t.Parallel()
	const limit = 30 * time.Second
	clustertest.Simulate(t, func(t *testing.T, c *clustertest.Cluster) {
		c.LogLimit = 64 << 10
		isolated, ctx := c.Start(3).Follower(), t.Context()
		listener, err := isolated.Host.Start().Listen(":6163")
		must(t, err)
		server := httpapi.Serve(listener, httpapi.Options{Settings: config.Settings{Logger: isolated.Config.Logger}})
		defer server.Close()
		server.SetHost(isolated.Node.Host, isolated.Node)
		web := &http.Client{Transport: &http.Transport{
			DialContext: func(ctx context.Context, _, address string) (net.Conn, error) {
				return network.Default.Dial(ctx, address)
			},
		}}
		url := "http://" + listener.Addr().String()
		admin, tree := api.NewAdminServiceClient(web, url), api.NewTreeServiceClient(web, url)
		transfer := &api.TransferLeadershipRequest{Node: isolated.Status().ID%3 + 1}
		calls := map[string]func() (any, error){
			"TakeSnapshot":       func() (any, error) { return admin.TakeSnapshot(ctx, &api.TakeSnapshotRequest{}) },
			"CountKeys":          func() (any, error) { return tree.CountKeys(ctx, &api.CountKeysRequest{}) },
			"TransferLeadership": func() (any, error) { return admin.TransferLeadership(ctx, transfer) },
		}

		c.Net.Isolate(isolated.Host)
		began := time.Now()
		var callers sync.WaitGroup
		for name, do := range calls {
			callers.Go(func() {
				_, err := do()
				unavailable := api.FailureOf(err).GetReason() == api.Reason_REASON_UNAVAILABLE
				if took := time.Since(began); !unavailable || took > limit {
					t.Errorf("%s: after %v, the isolated node replied %v", name, took, err)
				}
			})
		}
		callers.Wait()
		c.Net.Heal()
		for name, do := range calls {
			c.AwaitVoters(3)
			if _, err := do(); err != nil {
				t.Errorf("%s after the partition: %v", name, err)
			}
		}
	})
}
