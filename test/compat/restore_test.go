//go:build integration && unix

package compat

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"weensydb/internal/testutil"
	"weensydb/internal/testutil/clitest"
	"weensydb/internal/testutil/clustertest"
)

// TestRestoreAcrossReleases restores into a shard of 0.5.0 and a current one, with each command through each node.
func TestRestoreAcrossReleases(t *testing.T) {
	testutil.SkipInPlainRun(t)
	t.Parallel()
	source := startSingle(t, current, t.TempDir())
	for i := range 20 {
		value := strings.Repeat("v", i*50_000) // the larger ones need several calls
		clitest.Ask(t, source.addr, fmt.Sprintf("set k%d 0 0 %d\r\n%s", i, len(value), value))
	}
	file, want := source.backUp(), clitest.Exported(t, source.addr)
	m := startMixedShards(t, "--quota-file", testutil.TempFile(t, "* 1M\n"))
	older, newer := m.nodes[0], m.nodes[1]
	for _, c := range []struct {
		program string
		via     *node
		says    string
	}{
		{current, newer, "exceeds its quota of 1MiB"},
		{current, older, "cannot tell whether the restore has exceeded a quota"},
		{m.released, newer, "restored 20 items"},
	} {
		checkTranscript(t, older.memcache, "> flush_all\nOK")
		flags := []string{"--cluster", c.via.peer, "--cluster-key", m.key, "--timeout", timeout.String()}
		output, err := command(c.program, append([]string{"cluster", "restore", file}, flags...)...).CombinedOutput()
		if err != nil || !strings.Contains(string(output), c.says) {
			t.Fatalf("got %q and %v, want %q", output, err, c.says)
		}
		if got := clitest.Exported(t, older.memcache); !slices.Equal(got, want) {
			t.Fatalf("after %q, the cluster has %.80q", output, got)
		}
	}
}

// startMixedShards starts shard 0 with version 0.5.0, and shard 1 with the current program.
func startMixedShards(t *testing.T, flags ...string) *mixedCluster {
	root := t.TempDir()
	log, err := os.Create(filepath.Join(root, "log"))
	must(t, err)
	t.Cleanup(func() { log.Close() })
	m := &mixedCluster{t: t, released: testutil.BuildRelease(t, version7), key: filepath.Join(root, "key"), log: log}
	for shard := range 2 {
		n := &node{peer: testutil.ReserveAddr(t), memcache: testutil.ReserveAddr(t), http: testutil.ReserveAddr(t)}
		member := []string{"--dir", t.TempDir(), "--memory=512M", "--cluster", n.peer, "--cluster-key", m.key}
		n.args = slices.Concat([]string{"serve", "--weensy=", "--memcache", n.memcache, "--http", n.http}, member, flags)
		n.args = append(n.args, "--election-timeout", clustertest.Calm.String())
		m.nodes = append(m.nodes, n)
		if shard == 0 {
			run(t, "", m.released, append([]string{"cluster", "init"}, member...)...)
			m.start(n, m.released)
			m.admin(m.released, n, "shard", "enable")
		} else {
			n.args = append(n.args, "--shard=1", "--join", m.nodes[0].peer)
			m.start(n, current)
		}
	}
	testutil.Eventually(t, "both shards have slots", func() bool {
		status := m.status()
		return len(status.Shards) == 2 && status.Shards[1].Slots > 0 && status.Balanced()
	})
	return m
}
