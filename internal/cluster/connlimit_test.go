package cluster_test

import (
	"math"
	"strings"
	"testing"

	"weensydb"
	"weensydb/internal/base/sys/rlimit"
	"weensydb/internal/node/assembly"
	"weensydb/internal/testutil"
	"weensydb/internal/testutil/clustertest"
)

func TestUpgradeLiftsTheCostsOfFormat2(t *testing.T) {
	simulate(t, func(t *testing.T, c *clustertest.Cluster) {
		c.Adjust = func(config *weensydb.Config) { config.MaxConns = math.MaxInt32 } // only descriptors limit it
		first := c.Add()
		first.InitRelaying()
		c.StartMembers(3)
		single := assembly.Config(first.Config).Resolve().Server.MaxConns
		for _, m := range c.Members {
			if rlimit.Descriptors() > 0 && m.ServerConfig().Gate.MaxConns() >= single {
				t.Error("no descriptors are reserved for forwarded calls")
			}
		}

		_, _, err := first.Admin().Upgrade(t.Context())
		check(t, err)
		for _, m := range c.Members {
			testutil.Eventually(t, "the node has the limit of a single node", func() bool {
				return m.ServerConfig().Gate.MaxConns() == single
			})
			testutil.Eventually(t, "the server accepts connections itself", func() bool {
				return strings.Contains(replyOf(m, "stats conns\n"), "conn_listening")
			})
		}
	})
}
