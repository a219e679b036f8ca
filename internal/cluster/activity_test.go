package cluster_test

import (
	"strings"
	"testing"
	"time"

	"weensydb/internal/testutil/clustertest"
)

func TestActivityOfAllShards(t *testing.T) {
	simulate(t, func(t *testing.T, c *clustertest.Cluster) {
		far := c.StartSharded(2, 3).FollowerOf(1)
		newRequester(t, far)(strings.Repeat("mg hot q\n", 3000)+"mn\n", "MN")
		asking := c.Follower()
		for _, n := range asking.Activity(t.Context()) {
			if n.Report == nil || (len(n.Report.HotKeys) == 1) != (n.Address == far.Peer) {
				t.Errorf("%s reports %+v: %s", n.Address, n.Report, n.Error)
			}
		}
		for _, n := range asking.Survey(t.Context()).Nodes {
			if n.Activity != nil {
				t.Errorf("an ordinary survey has the activity of %s", n.Address)
			}
		}

		leader := c.Leader()
		c.Net.Isolate(leader.Host)
		c.Net.Isolate(far.Host)
		began := time.Now()
		nodes := asking.Activity(t.Context())
		if took := time.Since(began); took > 3*time.Second || len(nodes) != 6 {
			t.Errorf("the survey took %v, and lists %d nodes", took, len(nodes))
		}
		for _, n := range nodes {
			silent := n.Address == far.Peer || n.Address == leader.Peer
			if (n.Error == "no answer") != silent || (n.Report == nil) != silent {
				t.Errorf("in the partition, %s reports %+v: %s", n.Address, n.Report, n.Error)
			}
		}
		c.Net.Heal()
	})
}

func TestNodeWithoutUsersGetsNoActivity(t *testing.T) {
	simulate(t, func(t *testing.T, c *clustertest.Cluster) {
		requireUsers(t, c)
		open := c.Start(3).Follower()
		unprotect(t, c)
		restartWith(open, nil)
		want := "you are connected to, " + open.Peer + ", was refused because it has no --auth-file"
		for _, n := range open.Activity(t.Context()) {
			refused := n.Report == nil && strings.Contains(n.Error, want)
			if n.Address != open.Peer && !refused {
				t.Errorf("%s reports %+v: %s", n.Address, n.Report, n.Error)
			}
		}
	})
}
