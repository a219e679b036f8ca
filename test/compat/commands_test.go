//go:build integration && unix

package compat

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"weensydb/internal/testutil"
	"weensydb/internal/testutil/clustertest"
)

// TestCommandsAcrossReleases administers current nodes with the command of the last release, and the reverse. It
// asks followers, so that nodes forward the calls.
func TestCommandsAcrossReleases(t *testing.T) {
	testutil.SoakOnly(t)
	t.Parallel()
	released := testutil.BuildRelease(t, lastRelease)
	for name, c := range map[string]struct{ command, nodes string }{
		"released command": {released, current},
		"released nodes":   {current, released},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			o := operator{newMixedCluster(t, lastRelease), c.command, c.nodes}
			o.changeMembers()
			o.expect("any", "evict", "any")
			o.changeShards()
		})
	}
}

// An operator runs the commands of one program against nodes of another.
type operator struct {
	*mixedCluster
	command, server string
}

// addNode starts the first node, or one that joins through it.
func (o operator) addNode(flags ...string) {
	t := o.t
	n := &node{peer: testutil.ReserveAddr(t), memcache: testutil.ReserveAddr(t), http: testutil.ReserveAddr(t)}
	member := []string{"--dir", t.TempDir(), "--memory=32M", "--cluster", n.peer, "--cluster-key", o.key}
	n.args = slices.Concat([]string{"serve", "--weensy=", "--memcache", n.memcache, "--http", n.http}, member, flags)
	n.args = append(n.args, "--election-timeout", clustertest.Calm.String())
	if len(o.nodes) == 0 {
		run(t, "", o.server, append([]string{"cluster", "init"}, member...)...)
	} else {
		n.args = append(n.args, "--join", o.nodes[0].peer)
	}
	o.nodes = append(o.nodes, n)
	o.start(n, o.server)
}

// expect runs a subcommand of "weensydb cluster" against the first node.
func (o operator) expect(want string, args ...string) {
	o.t.Helper()
	flags := []string{"--cluster", o.nodes[0].peer, "--cluster-key", o.key, "--timeout", testutil.Timeout.String()}
	output, err := command(o.command, slices.Concat([]string{"cluster"}, args, flags)...).CombinedOutput()
	if err != nil || !strings.Contains(string(output), want) {
		o.t.Fatalf("%s: got %q and %v, want %q", args, output, err, want)
	}
}

func (o operator) changeMembers() {
	for range 3 {
		o.addNode()
	}
	o.expect(o.nodes[2].peer, "status", "--wait=3")
	o.expect("node 2 is the leader", "transfer", "2")
	o.expect("format", "upgrade")
	o.addNode()
	o.expect("removed node 3", "remove", "3")
	o.nodes = slices.Delete(o.nodes, 2, 3)
	if status := o.status(); len(status.Nodes) != 3 {
		o.t.Fatalf("after the removal, the status is %+v", status)
	}
}

func (o operator) changeShards() {
	o.expect("shards are enabled", "shard", "enable")
	for range 3 {
		o.addNode("--shard=1")
	}
	testutil.Eventually(o.t, "both shards have slots", func() bool {
		status := o.status()
		return len(status.Shards) == 2 && status.Balanced()
	})
	o.expect(fmt.Sprintf("%q", o.nodes[3].peer), "status", "--json")
	o.expect("node 2 is the leader of shard 1", "transfer", "2", "--shard=1")
	o.expect("removed shard 1", "shard", "remove", "1")
}
