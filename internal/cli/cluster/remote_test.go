package cluster

import (
	"context"
	"strings"
	"testing"
	"time"

	"weensydb/internal/cli/exit"
	"weensydb/internal/cluster/admin"
	"weensydb/internal/testutil"
	"weensydb/internal/testutil/clustertest"
)

// A restore has its state on one node, and a change that has failed may have been made.
func TestCallsStayWithOneNode(t *testing.T) {
	clustertest.Simulate(t, func(t *testing.T, c *clustertest.Cluster) {
		first, second := c.Start(3).Members[0], c.Members[1]
		r := Remote{Cluster: first.Peer + ", " + second.Peer, KeyFile: KeyFile{c.KeyFile}, Timeout: testutil.Timeout}
		calls := 0
		status := func(ctx context.Context, client admin.Client) error {
			calls++
			_, err := client.Status(ctx)
			return err
		}
		first.PowerOff()
		testutil.Must(t, r.call(status))
		first.Start()
		second.Kill()
		err := r.call(status)
		if exit.Code(err) != exit.CodeUnreachable || !strings.Contains(err.Error(), second.Peer) || calls != 2 {
			t.Errorf("after %d calls: %v; want 2, and a failure of %s", calls, err, second.Peer)
		}

		ctx, cancel := context.WithTimeout(t.Context(), 5*time.Second)
		defer cancel()
		if _, err := r.statusOfAny(ctx, c.Key); err != nil {
			t.Errorf("the status does not move to another node: %v", err)
		}
	})
}
