package cluster_test

import (
	"fmt"
	"testing"
	"time"

	"weensydb/internal/testutil"
	"weensydb/internal/testutil/clustertest"
)

// TestDelayedFlushTearsNoTransaction commits a transaction while one of three shards has flushed. It has to wait
// for the others, or their flushes would remove their parts.
func TestDelayedFlushTearsNoTransaction(t *testing.T) {
	testutil.SoakOnly(t) // see TestDelayedFlushIsInherited
	for _, c := range []struct {
		early  int
		shards [2]int
	}{{0, [2]int{0, 1}}, {1, [2]int{0, 1}}, {1, [2]int{1, 2}}} {
		t.Run(fmt.Sprint(c), func(t *testing.T) {
			simulate(t, func(t *testing.T, cluster *clustertest.Cluster) {
				m := cluster.StartSharded(3, 1).Leader()
				keys := []string{cluster.KeyOn(c.shards[0], "k"), cluster.KeyOn(c.shards[1], "k")}
				cluster.LeaderOf(c.early).SetSkew(900 * time.Millisecond)
				due := time.Now().Add(5 * time.Second).Truncate(time.Second)
				wantReplies(t, m, nil, fmt.Sprintf("flush_all %d\n", due.Unix()), "OK\n")
				time.Sleep(time.Until(due) - 500*time.Millisecond)
				wantReplies(t, m, keys, "begin\nset $0 0 0 1\nx\nset $1 0 0 1\nx\ncommit\n",
					"OK\nQUEUED\nQUEUED\nSTORED\nSTORED\nCOMMITTED\n")
				awaitFlushEnded(t, cluster)
				wantKeys(t, m, true, keys...)
			})
		})
	}
}
