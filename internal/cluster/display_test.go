package cluster_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	"weensydb/internal/backend/health"
	"weensydb/internal/cluster/admin"
	"weensydb/internal/testutil"
	"weensydb/internal/testutil/clustertest"
)

// healthDelay is enough for every node to hear of a condition, and for earlier ones to end.
const healthDelay = 10 * time.Second

// wantCauses compares the severities, names and places of the causes that m reports.
func wantCauses(t *testing.T, m *clustertest.Member, want string) []health.Condition {
	t.Helper()
	causes := health.Causes(m.ServerConfig().Health.Report().Conditions)
	var got []string
	for _, c := range causes {
		got = append(got, strings.TrimSpace(c.Severity+" "+c.Name+" "+c.Where))
	}
	if strings.Join(got, "; ") != want {
		t.Fatalf("%s reports %+v, want %q", m.Peer, causes, want)
	}
	return causes
}

func TestDisplaysOfAnOutage(t *testing.T) {
	simulate(t, func(t *testing.T, c *clustertest.Cluster) {
		observer := c.Start(1).Leader()
		c.EnableShards()
		other := c.AddShard(1, 3)
		c.AwaitVoters(4)
		c.AwaitBalance()

		step(t, "a survey has the load of every node", func() {
			set(t, dialMember(t, c.FollowerOf(1)), "k", "v")
			var writes uint64
			for _, n := range observer.Survey(t.Context()).Nodes {
				for _, count := range n.Load.Requests["write"] {
					writes += count
				}
			}
			if writes != 1 {
				t.Errorf("%d writes", writes)
			}
		})
		step(t, "one node is cut off", func() {
			c.Net.Isolate(other[2].Host)
			time.Sleep(healthDelay)
			cause := wantCauses(t, observer, "warning no_fault_tolerance shard 1")[0]
			if !strings.HasSuffix(cause.Summary, " at "+other[2].Peer+" is unreachable.") {
				t.Errorf("the summary is %q", cause.Summary)
			}
			wantCauses(t, other[2], "critical no_leader shard 1")
		})
		step(t, "the shard is silent", func() {
			c.Net.Isolate(other[0].Host)
			c.Net.Isolate(other[1].Host)
			time.Sleep(healthDelay)
			wantCauses(t, observer, "critical shard_unavailable shard 1")
			status := observer.Survey(t.Context())
			if slices.ContainsFunc(status.Nodes, func(n admin.NodeStatus) bool { return !n.Voter }) {
				t.Errorf("voters are not counted: %+v", status.Nodes)
			}
			if warnings := strings.Join(status.Warnings, "\n"); strings.Contains(warnings, "slots cannot move") || len(status.Notes) > 0 {
				t.Errorf("warnings %q and notes %q", status.Warnings, status.Notes)
			}
		})
	})
}

func TestGrowthRaisesNoAlarm(t *testing.T) {
	testutil.SoakOnly(t)
	simulate(t, func(t *testing.T, c *clustertest.Cluster) {
		observer := c.Start(3).Follower()
		c.EnableShards()
		time.Sleep(healthDelay)
		for _, voters := range []int{1, 1, 3} {
			c.AddShard(1, 1)
			for range 50 {
				time.Sleep(100 * time.Millisecond)
				wantCauses(t, observer, "")
			}
			status := observer.Survey(t.Context())
			if joining := voters < 3; joining && (!*status.Moving || status.Balanced()) || len(status.Warnings) > 0 {
				t.Errorf("with %d voters: moving %v, balanced %v, warnings %q", voters, *status.Moving, status.Balanced(), status.Warnings)
			}
		}
		c.AwaitBalance()
	})
}
