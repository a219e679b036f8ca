package cluster_test

import (
	"strings"
	"testing"

	"weensydb/internal/cluster/transport"
	"weensydb/internal/testutil/clustertest"
)

func TestUnknownOperationFails(t *testing.T) {
	simulate(t, func(t *testing.T, c *clustertest.Cluster) {
		for _, m := range c.StartSharded(2, 1).Members {
			for _, request := range []string{
				`{"op":"defragment","args":{}}`, `{"defragment":true}`, `{"change":{"kind":"defragment"}}`,
				`{"command":{"kind":"defragment"}}`,
			} {
				reply, err := transport.Dialer{Key: c.Key}.Call(t.Context(), m.Peer, 0, []byte(request))
				check(t, err)
				if !strings.HasPrefix(string(reply), `{"error":"unknown operation`) {
					t.Errorf("%s gets %.200s", request, reply)
				}
			}
		}
	})
}
