//go:build linux

package cluster

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"runtime/debug"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"weensydb/client"
	"weensydb/internal/cluster"
	"weensydb/internal/cluster/transport"
	"weensydb/internal/testutil"
)

// shortTimeout is an election timeout that keeps failovers short. It grows with the load of the
// machine, since nodes that wait longer than that for a CPU do little but hold elections. The load
// average lags and is read once, so the race detector, which slows the nodes down, raises the minimum.
var shortTimeout = sync.OnceValue(func() time.Duration {
	least := 200 * time.Millisecond
	if info, ok := debug.ReadBuildInfo(); ok && slices.Contains(info.Settings, debug.BuildSetting{Key: "-race", Value: "true"}) {
		least = 600 * time.Millisecond
	}
	var load float64
	text, _ := os.ReadFile("/proc/loadavg")
	fmt.Sscan(string(text), &load) // it stays 0 after an error
	return min(max(time.Duration(load)*50*time.Millisecond/time.Duration(runtime.NumCPU()), least), time.Second)
})

// A testbed is a cluster of three processes. Only the test's goroutine may control it.
type testbed struct {
	t       *testing.T
	nodes   []*node
	key     *transport.Key
	timeout time.Duration  // of elections
	status  cluster.Status // as of the last settle
}

// startTestbed calls prepare for each node before its first start.
func startTestbed(t *testing.T, electionTimeout time.Duration, prepare func(*node)) *testbed {
	b, key := &testbed{t: t, timeout: electionTimeout}, filepath.Join(t.TempDir(), "key")
	for _, name := range []string{"A", "B", "C"} {
		n := newNode(t, "node "+name, key)
		n.flags = []string{"--election-timeout", electionTimeout.String()}
		prepare(n)
		b.nodes = append(b.nodes, n)
	}
	first := b.nodes[0]
	first.found()
	var err error
	b.key, err = transport.LoadKey(key)
	check(t, err)
	first.start()
	b.await("the first node is ready", first.ready)
	for _, n := range b.others(first) {
		n.start("--join", first.advertise)
	}
	b.settle()
	return b
}

// await polls a condition, at a rate that costs little. It ends the test if a node crashes.
func (b *testbed) await(what string, holds func() bool) {
	b.t.Helper()
	for deadline := time.Now().Add(testutil.Timeout); ; time.Sleep(20 * time.Millisecond) {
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

func (b *testbed) admin(n *node) cluster.Admin { return cluster.Admin{Addr: n.peer, Key: b.key} }

// refresh sets b.status, and reports whether that has a leader.
func (b *testbed) refresh(n *node) bool {
	ctx, cancel := context.WithTimeout(context.Background(), testutil.Timeout)
	defer cancel()
	b.status, _ = b.admin(n).Status(ctx) // it is empty after an error
	return b.status.Leader != 0
}

// statusOf returns the newest member at the address of n in b.status.
func (b *testbed) statusOf(n *node) (status cluster.NodeStatus) {
	for _, s := range b.status.Nodes {
		if s.Address == n.advertise && s.ID > status.ID {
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
			if !s.Voter || !s.Ready || s.DiskFull || s.Leader != b.status.Leader {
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

func (b *testbed) client() *client.Client {
	b.t.Helper()
	db, err := client.Open(client.Config{Addr: b.addresses(), Conns: 2, Timeout: testutil.Timeout})
	check(b.t, err)
	b.t.Cleanup(func() { db.Close() })
	return db
}

// logf reports progress with the time of day, which the nodes' logs also have.
func (b *testbed) logf(format string, args ...any) {
	fmt.Fprintln(b.t.Output(), time.Now().Format("15:04:05.000"), fmt.Sprintf(format, args...))
}
