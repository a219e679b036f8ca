//go:build integration && unix

package compat

import (
	"os"
	"os/exec"
	"slices"
	"strings"

	"weensydb/internal/testutil"
	"weensydb/internal/testutil/clitest"
)

const lacksFormat = "supports only up to"

// refuseReleasedNodes tries the ways into a cluster that has switched its format. With shards, it destroys the cluster.
func (m *mixedCluster) refuseReleasedNodes() {
	m.refuseNewcomer(lacksFormat)
	if !m.sharded {
		return
	}
	m.refuseNewcomer(lacksFormat, "--shard=1")
	m.refuseNewcomer(lacksFormat, "--shard=2")
	if shards := m.status().Shards; len(shards) != len(m.nodes) {
		m.t.Fatalf("the shards are %+v", shards)
	}
	m.client.Kill()
	first, second := m.nodes[0], m.nodes[1]
	m.stop(second)
	recovered := m.startRecovered(second)
	m.awaitRefusal("but the node at " + second.peer + " supports only up to")
	recovered.Kill()
	m.stop(first)
	m.start(second, current)
	recovered = m.startRecovered(first)
	m.awaitRefusal("of shard 0 supports only up to")
	recovered.Kill()
	first.args[slices.Index(first.args, first.dir)] = first.oldCopy
	m.start(first, current) // only shard 1 has the new format
	m.refuseNewcomer(lacksFormat, "--shard=2")
}

// startRecovered has the release recover and run the copy of a node's directory from before the switch.
func (m *mixedCluster) startRecovered(n *node) *testutil.Child {
	run(m.t, "", m.released, "cluster", "recover", "--dir", n.oldCopy, "--memory=32M")
	args := slices.Clone(n.args)
	args[slices.Index(args, n.dir)] = n.oldCopy
	return m.spawn(m.released, args...)
}

// keepCopy copies the directory of a stopped node.
func (m *mixedCluster) keepCopy(n *node) {
	n.oldCopy = m.t.TempDir()
	must(m.t, os.CopyFS(n.oldCopy, os.DirFS(n.dir)))
}

func (m *mixedCluster) awaitRefusal(text string) {
	m.t.Helper()
	testutil.Eventually(m.t, "a node logs: "+text, func() bool {
		logged, err := os.ReadFile(m.log.Name())
		must(m.t, err)
		return strings.Contains(string(logged), text)
	})
}

func (m *mixedCluster) refuseNewcomer(text string, flags ...string) {
	args := []string{
		"serve", "--weensy=", "--http=", "--memcache", testutil.ReserveAddr(m.t), "--memory=32M", "--dir", m.t.TempDir(),
		"--cluster", testutil.ReserveAddr(m.t), "--cluster-key", m.key, "--join", m.nodes[1].peer,
	}
	code, output := clitest.StartAs(m.t, exec.Command(m.released, append(args, flags...)...)).Exit()
	if code <= 0 || !strings.Contains(output, text) {
		m.t.Fatalf("with %q, a new node of the release exits with code %d:\n%s", flags, code, output)
	}
}
