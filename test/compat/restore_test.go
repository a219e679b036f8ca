//go:build integration && unix

package compat

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"weensydb/client"
	"weensydb/internal/testutil"
	"weensydb/internal/testutil/clitest"
	"weensydb/internal/testutil/clustertest"
	"weensydb/internal/testutil/dbtest"
)

// A restoreSource is a backup with items, and with messages in the mailboxes of restoredMailboxes.
type restoreSource struct {
	file  string
	items []string
}

// restoredMailboxes counts the messages. Those of "jobs" fill more than a block, and "kept" shares the items' quota.
var restoredMailboxes = []struct {
	name  string
	count int
}{{"jobs", 130}, {"kept", 3}}

func makeRestoreSource(t *testing.T) restoreSource {
	source := startSingle(t, current, t.TempDir())
	var requests []string
	for i := range 20 {
		value := strings.Repeat("v", i*50_000) // the larger ones need several calls
		requests = append(requests, fmt.Sprintf("set k%d 0 0 %d\r\n%s", i, len(value), value))
	}
	for _, box := range restoredMailboxes {
		for i := range box.count {
			requests = append(requests, fmt.Sprintf("send %s 3\r\n%03d", box.name, i))
		}
	}
	clitest.Ask(t, source.addr, requests...)
	return restoreSource{source.backUp(), clitest.Exported(t, source.addr)}
}

// check compares a cluster with the backup, and empties its mailboxes.
func (s restoreSource) check(t *testing.T, addr string) {
	t.Helper()
	if got := clitest.Exported(t, addr); !slices.Equal(got, s.items) {
		t.Fatalf("the cluster has %.80q", got)
	}
	cl := dbtest.Connect(t, client.Config{Addr: addr})
	for _, box := range restoredMailboxes {
		for i := range box.count {
			got, err := cl.Mailbox(box.name).Receive(t.Context())
			if string(got) != fmt.Sprintf("%03d", i) {
				t.Fatalf("message %d of %s is %q with %v", i, box.name, got, err)
			}
		}
	}
	checkTranscript(t, addr, "> mailboxes\nEND")
}

// TestRestoreAcrossReleases restores into a released shard 0 and a current shard, with each command through each node.
func TestRestoreAcrossReleases(t *testing.T) {
	testutil.SoakOnly(t)
	t.Parallel()
	source := makeRestoreSource(t)
	const exceeds = "exceeds its quota of 1MiB"
	m := startMixedShards(t, lastRelease, "--quota-file", testutil.TempFile(t, "k 1M\n"))
	older, newer := m.nodes[0], m.nodes[1]
	restore := func(program string, via *node) (string, error) {
		flags := []string{"--cluster", via.peer, "--cluster-key", m.key, "--timeout", testutil.Timeout.String()}
		output, err := command(program, append([]string{"cluster", "restore", source.file}, flags...)...).CombinedOutput()
		return string(output), err
	}
	for _, c := range []struct {
		program string
		via     *node
		says    string
	}{
		{current, newer, exceeds},
		{current, older, exceeds},
		{m.released, newer, "restored 20 items and 133 messages"},
	} {
		if output, err := restore(c.program, c.via); err != nil || !strings.Contains(output, c.says) {
			t.Fatalf("got %q and %v, want %q", output, err, c.says)
		}
		source.check(t, older.memcache)
		checkTranscript(t, older.memcache, "> flush_all\nOK")
	}
	output, err := restore(testutil.BuildRelease(t, version7), newer)
	if err == nil || !strings.Contains(output, "this command is too old for the cluster; install the release") {
		t.Errorf("the command of 0.5.0 ends with %v:\n%s", err, output)
	}
}

// TestCreateWithRestoreAcrossReleases uses the command of the last release with current nodes, and the reverse.
func TestCreateWithRestoreAcrossReleases(t *testing.T) {
	testutil.SoakOnly(t)
	t.Parallel()
	source, released := makeRestoreSource(t), testutil.BuildRelease(t, lastRelease)
	for name, c := range map[string]struct{ command, nodes string }{
		"released command": {released, current},
		"released nodes":   {current, released},
	} {
		t.Run(name, func(t *testing.T) {
			m := newMixedCluster(t, lastRelease)
			run(t, "", current, "cluster", "key", "new", "--cluster-key", m.key)
			peers := []string{testutil.ReserveAddr(t), testutil.ReserveAddr(t), testutil.ReserveAddr(t)}
			list, memcache := strings.Join(peers, ","), ""
			for _, peer := range peers {
				memcache = testutil.ReserveAddr(t)
				m.spawn(c.nodes, "serve", "--weensy=", "--http=", "--memcache", memcache, "--dir", t.TempDir(),
					"--memory=128M", "--cluster", peer, "--cluster-key", m.key, "--join", list,
					"--election-timeout", clustertest.Calm.String())
			}
			run(t, "", c.command, "cluster", "create", "--restore", source.file,
				"--cluster", list, "--cluster-key", m.key, "--timeout", testutil.Timeout.String())
			source.check(t, memcache)
		})
	}
}

// newMixedCluster returns a cluster without nodes.
func newMixedCluster(t *testing.T, release string) *mixedCluster {
	root := t.TempDir()
	log, err := os.Create(filepath.Join(root, "log"))
	must(t, err)
	t.Cleanup(func() { log.Close() })
	return &mixedCluster{t: t, released: testutil.BuildRelease(t, release), key: filepath.Join(root, "key"), log: log}
}

// startMixedShards starts shard 0 with a release, and shard 1 with the current program.
func startMixedShards(t *testing.T, release string, flags ...string) *mixedCluster {
	m := newMixedCluster(t, release)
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
