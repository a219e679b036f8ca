package cluster_test

import (
	"fmt"
	"strings"
	"testing"

	"weensydb/internal/testutil"
	"weensydb/internal/testutil/clustertest"
)

// A lower default of --memory must not stop or exclude a node of a cluster that was filled under the higher one.
func TestMemoryRisesForTheData(t *testing.T) {
	testutil.SoakOnly(t) // see TestJoiningNodeKeepsTheLimit
	const lower, higher = 16 << 20, 32 << 20
	simulate(t, func(t *testing.T, c *clustertest.Cluster) {
		c.LogLimit = 64 << 20 // so that the members' limits change only in the log
		start := func(m *clustertest.Member, memory, want int64) {
			t.Helper()
			m.Config.Memory, m.MaxMemory = memory, higher
			if m.Start(); m.Status().Memory != want {
				t.Fatalf("the limit is %d, want %d", m.Status().Memory, want)
			}
		}
		first := c.Add()
		first.Config.Memory = lower
		first.Init()
		start(first, lower, lower)
		for range 2 {
			m := c.Add()
			m.Join = []string{first.Peer}
			start(m, lower, lower)
		}
		c.AwaitVoters(3)
		restartAll := func(memory, want int64) {
			t.Helper()
			for _, m := range c.Members {
				m.Stop()
				start(m, memory, want)
				c.AwaitVoters(3)
			}
		}
		restartAll(lower, lower)
		restartAll(higher, higher)
		leader := c.Leader()
		testutil.Eventually(t, "the cluster has the higher limit", func() bool {
			return leader.Counters().Table.Limit == higher
		})
		writer, value := dialMember(t, leader), strings.Repeat("v", 500_000)
		for i := range 36 {
			set(t, writer, fmt.Sprint("k", i), value)
		}
		restartAll(lower, higher)

		added := c.Add()
		added.Join = []string{first.Peer}
		start(added, lower, higher)
	})
}

// A node that replaces another must not shrink its shard, even if the data would fit now. A new shard
// gets as many slots as the others, so it needs their limit too.
func TestJoiningNodeKeepsTheLimit(t *testing.T) {
	const lower, existing, higher = 16 << 20, 24 << 20, 32 << 20
	simulate(t, func(t *testing.T, c *clustertest.Cluster) {
		first := c.Add()
		first.Config.Memory = existing
		first.Init()
		first.Start()
		for _, shard := range []int{0, 1, 1} {
			m := c.Add()
			m.Join, m.Shard, m.EnableShards = []string{first.Peer}, shard, true
			m.Config.Memory, m.MaxMemory = lower, higher
			if m.Start(); m.Status().Memory != existing {
				t.Fatalf("shard %d: the limit is %d, want %d", shard, m.Status().Memory, existing)
			}
		}
	})
}

func TestMemoryMutantsAreCaught(t *testing.T) {
	testutil.SoakOnly(t)
	testutil.CatchMutants(t, ".", []testutil.Mutant{{
		Name: "a member restarts with the lower default", Test: "TestMemoryRisesForTheData", File: "memory.go",
		Old: "if c.MaxMemory <= c.Memory {", New: "if active || c.MaxMemory <= c.Memory {",
	}, {
		Name: "a node joins with the lower default", Test: "TestJoiningNodeKeepsTheLimit", File: "memory.go",
		Old: "if n.MaxMemory <= n.Memory {", New: "if active || n.MaxMemory <= n.Memory {",
	}})
}
