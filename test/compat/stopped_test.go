//go:build integration && unix

package compat

import (
	"strings"
	"testing"

	"weensydb/internal/cluster/group"
	"weensydb/internal/testutil"
	"weensydb/internal/testutil/clitest"
)

const tooOld = " runs a release before 0.7.0, which is too old; upgrade all nodes to 0.7.0 first, or stop them all"

// TestUpgradeWithAllNodesStopped upgrades a cluster of each release before 0.7.0. Those releases and this one
// refuse each other.
func TestUpgradeWithAllNodesStopped(t *testing.T) {
	testutil.SoakOnly(t)
	t.Parallel()
	for _, c := range []struct {
		name, commit string
		shards       []int // of each node
	}{
		{"0.2.0", version2, []int{0, 0, 0}},
		{"0.3.0 with shards", version4, []int{0, 1}},
		{"0.4.0", version6, []int{0, 0, 0}},
		{"0.5.0", version7, []int{0, 0, 0}},
		{"0.6.0", version8, []int{0, 0, 0}},
		{"0.6.0 with shards", version8, []int{0, 1}},
	} {
		t.Run(c.name, func(t *testing.T) {
			m := newMixedCluster(t, c.commit)
			t.Parallel()
			m.found(m.released, c.shards)
			for _, n := range m.nodes[1:] {
				m.start(n, m.released)
			}
			if !m.sharded {
				m.admin(m.released, m.nodes[0], "status", "--wait=3")
			}
			checkTranscript(t, m.nodes[1].memcache, "> set old 0 0 1\n> o\nSTORED")
			m.stored = "> get old\nVALUE old 0 1\no\nEND\n"
			m.refuseOneNewNode()

			for _, n := range m.nodes {
				m.stop(n)
			}
			for _, n := range m.nodes {
				m.launch(n, current)
			}
			for _, n := range m.nodes {
				m.awaitReady(n)
			}
			m.check()
			if got := m.status().Version; got != group.MinVersion {
				t.Errorf("the format is %d, want %d", got, group.MinVersion)
			}
			m.refuseNewcomer(tooOld)
			if m.sharded {
				m.refuseNewcomer(tooOld, "--shard=2")
			}
		})
	}
}

// refuseOneNewNode begins an upgrade node by node. The command, and the log of a node, must say what to do instead.
func (m *mixedCluster) refuseOneNewNode() {
	first, last := m.nodes[0], m.nodes[len(m.nodes)-1]
	o := clitest.Invoke(m.t, "", "cluster", "status", "--cluster", first.peer, "--cluster-key", m.key)
	if o.Code == 0 || !strings.Contains(o.Stderr, first.peer+tooOld) {
		m.t.Errorf("cluster status: %+v", o)
	}
	m.stop(last)
	m.launch(last, current)
	m.awaitRefusal(tooOld)
}
