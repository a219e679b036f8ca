//go:build integration && linux

package cluster

import (
	"context"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"weensydb/internal/cluster"
	"weensydb/internal/cluster/admin"
	"weensydb/internal/cluster/transport"
	"weensydb/internal/testutil"
)

// Election timeouts.
const (
	failoverTimeout = cluster.DefaultElectionTimeout // for a test that waits for elections
	calmTimeout     = 5 * time.Second                // a busy machine does not reach it
)

// A testbed is a cluster of three processes. Only the test's goroutine may control it.
type testbed struct {
	t       *testing.T
	nodes   []*node
	key     *transport.Key
	timeout time.Duration // of elections
	status  admin.Status  // as of the last settle
}

// newTestbed returns three nodes with empty directories and the same flags. They are not started.
func newTestbed(t *testing.T, electionTimeout time.Duration) *testbed {
	b, key := &testbed{t: t, timeout: electionTimeout}, filepath.Join(t.TempDir(), "key")
	var err error
	b.key, err = transport.CreateKey(key)
	check(t, err)
	var peers []string
	for _, name := range []string{"A", "B", "C"} {
		n := newNode(t, "node "+name, key)
		n.peer = strings.Replace(n.peer, "127.0.0.1", "localhost", 1) // for the real resolver
		peers = append(peers, n.peer)
		b.nodes = append(b.nodes, n)
	}
	for _, n := range b.nodes {
		n.flags = []string{"--election-timeout", electionTimeout.String(), "--bootstrap", "3", "--join", strings.Join(peers, ",")}
	}
	return b
}

func startTestbed(t *testing.T, electionTimeout time.Duration) *testbed {
	b := newTestbed(t, electionTimeout)
	b.start(b.nodes...)
	return b
}

// start starts nodes, and waits until the cluster is healthy.
func (b *testbed) start(nodes ...*node) {
	b.t.Helper()
	for _, n := range nodes {
		n.start()
	}
	b.settle()
}

// await polls a condition, at a rate that costs little. It ends the test if a node crashes.
func (b *testbed) await(what string, holds func() bool) {
	b.t.Helper()
	for deadline := time.Now().Add(testutil.Timeout); ; time.Sleep(50 * time.Millisecond) {
		for _, n := range b.nodes {
			if n.crashed() {
				b.t.Fatalf("%s has exited by itself: %v", n.name, n.cmd.ProcessState)
			}
		}
		if holds() {
			return
		}
		if time.Now().After(deadline) {
			b.t.Fatalf("timed out waiting for: %s\nlast status: %+v", what, b.status)
		}
	}
}

func (b *testbed) admin(n *node) admin.Client { return admin.Client{Addr: n.peer, Key: b.key} }

// refresh sets b.status, and reports whether that has a leader.
func (b *testbed) refresh(n *node) bool {
	ctx, cancel := context.WithTimeout(context.Background(), testutil.Timeout)
	defer cancel()
	b.status, _ = b.admin(n).Status(ctx) // it is empty after an error
	return b.status.Leader != 0
}

// statusOf returns the newest member at the address of n in b.status.
func (b *testbed) statusOf(n *node) (status admin.NodeStatus) {
	for _, s := range b.status.Nodes {
		if s.Address == n.peer && s.ID > status.ID {
			status = s
		}
	}
	return status
}

// settle waits until the members are three ready voters with disk space, and returns the leader.
func (b *testbed) settle() (leader *node) {
	b.t.Helper()
	for _, n := range b.nodes {
		b.await(n.name+" is ready", n.ready)
	}
	b.await("three healthy voters", func() bool {
		if !b.refresh(b.nodes[0]) || len(b.status.Nodes) != len(b.nodes) {
			return false
		}
		for _, n := range b.nodes {
			s := b.statusOf(n)
			if !s.Voter || !s.Ready || s.Changing || s.DiskFull || s.Leader != b.status.Leader {
				return false
			}
			if s.ID == b.status.Leader {
				leader = n
			}
		}
		return true
	})
	return leader
}

func (b *testbed) others(n *node) []*node {
	return slices.DeleteFunc(slices.Clone(b.nodes), func(other *node) bool { return other == n })
}

// leaderAmong waits until one of the nodes serves as the leader.
func (b *testbed) leaderAmong(nodes []*node) *node {
	b.t.Helper()
	var i int
	b.await("a leader", func() bool {
		i = slices.IndexFunc(nodes, (*node).leads)
		return i >= 0
	})
	return nodes[i]
}

// addresses returns the client addresses of all nodes, as a list for the Go client.
func (b *testbed) addresses() string {
	var all []string
	for _, n := range b.nodes {
		all = append(all, n.memcache)
	}
	return strings.Join(all, ",")
}
