//go:build integration && unix

package compat

import (
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"weensydb/client"
	"weensydb/internal/cli/serve"
	"weensydb/internal/cluster/admin"
	"weensydb/internal/cluster/group"
	"weensydb/internal/cluster/transport"
	"weensydb/internal/testutil"
	"weensydb/internal/testutil/clitest"
	"weensydb/internal/testutil/clustertest"
	"weensydb/internal/wire"
)

// A predecessor is a release from which a cluster upgrades node by node.
type predecessor struct {
	commit, number string
	format         int // the newest that it supports
}

var (
	fromLast = predecessor{lastRelease, lastReleaseNumber, lastReleaseFormat}

	// from070 tests the code for leaders in formats before group.MinVersion, and for nodes that lack a newer format.
	from070 = predecessor{version9, "0.7.0", 9}
)

// isOutdated reports whether the release lacks the newest format.
func (p predecessor) isOutdated() bool { return p.format < group.MaxVersion }

// TestUpgrade upgrades a cluster node by node and switches its format, while the Go client of its release uses it.
// The new nodes run with --lease-reads. It needs SIGTERM, and so Unix.
func TestUpgrade(t *testing.T) {
	t.Parallel()
	t.Run("short", func(t *testing.T) {
		m := startUpgrade(t, fromLast, lastRelease, lastReleaseFormat, []int{0, 0, 0})
		for _, n := range m.nodes[1:] {
			m.start(n, m.released)
		}
		m.check()
		m.roll(current)
		m.switchFormat()
	})

	// These cases also join nodes of both programs, roll the cluster back, and upgrade it again.
	for _, c := range []struct {
		name        string
		from        predecessor
		founder     string // the release whose format the cluster still has
		format      int
		shards      []int // of each node
		killLeaders bool
	}{
		{"format 10", fromLast, version10, 10, []int{0, 0, 0}, true},
		{"format 10 with shards", fromLast, version10, 10, []int{0, 1}, false},
		{"format 9", fromLast, version9, 9, []int{0, 0, 0}, false},
		{"0.7.0 in format 9", from070, version9, 9, []int{0, 0, 0}, true},
		{"0.7.0 in format 9 with shards", from070, version9, 9, []int{0, 1}, false},
		{"0.7.0 in format 2", from070, version2, 2, []int{0, 0, 0}, false},
		{"0.7.0 in format 4 with shards", from070, version4, 4, []int{0, 1}, false},
		{"0.7.0 in format 8", from070, version8, 8, []int{0, 0, 0}, false},
	} {
		t.Run(c.name, func(t *testing.T) {
			testutil.SoakOnly(t)
			m := startUpgrade(t, c.from, c.founder, c.format, c.shards)
			m.joinMixed()
			if c.killLeaders {
				m.killLeaders()
			}
			for _, program := range []string{m.released, current, m.released, current} {
				m.roll(program)
			}
			m.switchFormat()
			if c.from.isOutdated() {
				m.refuseReleasedNodes()
			}
		})
	}
}

// startUpgrade makes the test parallel, and starts the first node and the client of a cluster. The release founder
// creates it in a format.
func startUpgrade(t *testing.T, from predecessor, founder string, format int, shards []int) *mixedCluster {
	m := newMixedCluster(t, from.commit)
	m.from, m.format = from, format
	founderProgram := testutil.BuildRelease(t, founder)
	client := testutil.BuildWithRelease(t, from.commit, "testdata/released_client.go")
	t.Parallel() // after the builds, which the cases share
	m.found(founderProgram, shards)
	m.startClient(client)
	return m
}

// A mixedCluster is a cluster whose nodes run either of two programs.
type mixedCluster struct {
	t             *testing.T
	released, key string
	from          predecessor // describes released in an upgrade
	format        int         // that shard 0 must have now
	nodes         []*node
	sharded       bool            // each node is a shard of its own
	client        *testutil.Child // testdata/released_client.go, or nil
	token         string          // of the lock "held"
	stored        string          // a transcript that reads all items
	log           *os.File        // of all processes
	checks        int             // each has left an item and a message
}

// A node is a directory and its addresses, which successive processes use.
type node struct {
	peer, memcache, http string
	proxy                string // the address of one that knows only this node
	dir, oldCopy         string
	args                 []string
	program              string
	process              *testutil.Child
}

// found creates the cluster with the program founder, and starts its first node with the release. Each other node
// will join through the one before it.
func (m *mixedCluster) found(founder string, shards []int) {
	t, root := m.t, m.t.TempDir()
	m.sharded = shards[1] != 0
	for i, shard := range shards {
		n := &node{peer: testutil.ReserveAddr(t), memcache: testutil.ReserveAddr(t), http: testutil.ReserveAddr(t)}
		n.dir = filepath.Join(root, fmt.Sprint(i))
		flags := []string{"--dir", n.dir, "--memory=32M", "--cluster", n.peer, "--cluster-key", m.key}
		n.args = append([]string{"serve", "--weensy=", "--memcache", n.memcache, "--http", n.http, "--election-timeout", clustertest.Calm.String()}, flags...)
		if i == 0 {
			run(t, "", founder, append([]string{"cluster", "init"}, flags...)...)
		} else {
			n.args = append(n.args, "--join", m.nodes[i-1].peer)
		}
		if shard != 0 {
			n.args = append(n.args, "--shard", fmt.Sprint(shard))
		}
		m.nodes = append(m.nodes, n)
	}
	m.start(m.nodes[0], m.released)
	reply := clitest.Ask(t, m.nodes[0].memcache, "lock held 3600000")
	if _, err := fmt.Sscanf(reply, "LOCKED %s", &m.token); err != nil {
		t.Fatalf("lock gets %q", reply)
	}
	if m.sharded {
		m.admin(m.released, m.nodes[0], "shard", "enable")
	}
}

func (m *mixedCluster) startClient(program string) {
	var addrs []string
	for _, n := range m.nodes {
		addrs = append(addrs, n.memcache)
	}
	m.client = m.spawn(program, strings.Join(addrs, ","), testutil.Timeout.String())
	m.awaitClient()
}

// joinMixed starts the other nodes, with alternating programs.
func (m *mixedCluster) joinMixed() {
	for i, n := range m.nodes[1:] {
		foundsOldShard := m.sharded && m.format < group.MinVersion
		if i%2 == 1 || foundsOldShard {
			m.start(n, m.released)
		} else {
			m.start(n, current)
		}
	}
	m.check()
}

// killLeaders kills a new leader with released followers, and a released one with followers of both programs.
func (m *mixedCluster) killLeaders() {
	for _, id := range []int{2, 1} {
		n := m.nodes[id-1]
		m.admin(current, n, "transfer", fmt.Sprint(id))
		m.check()
		n.process.Kill()
		m.awaitClient()
		m.start(n, n.program)
		m.check()
	}
}

// roll restarts every node that runs another program. The first node leads before and after its
// restart, so each program both leads and follows the other. The second is killed, and so leaves
// a log that has not been closed.
func (m *mixedCluster) roll(program string) {
	for i, n := range m.nodes {
		if n.program == program {
			continue
		}
		m.t.Logf("restarting node %d with %s", i+1, program)
		if i == 1 {
			n.process.Kill()
		} else {
			m.stop(n)
		}
		if m.sharded && program == m.released {
			m.keepCopy(n)
		}
		m.start(n, program)
		m.check()
		if i > 0 {
			continue
		}
		if program == current && !m.sharded {
			m.followReleasedLeader(n)
		}
		if !m.sharded {
			m.admin(m.released, n, "transfer", "1")
			m.check()
		}
		if program == current {
			m.leadReleasedNodes(n)
		}
	}
}

// followReleasedLeader checks that a new follower leaves the format alone, and passes on what an old one refuses.
func (m *mixedCluster) followReleasedLeader(follower *node) {
	m.wantFormat()
	if m.format < group.MinVersion {
		checkTranscript(m.t, follower.memcache, "> reserve jobs 1000 0 id\n"+wire.ErrOldFormat9)
	}
	if m.format == group.FirstVersion {
		checkTranscript(m.t, follower.memcache, "> begin\nOK\n> send jobs 1\n> x\nQUEUED\n> commit\nABORTED 1 "+wire.ErrOldFormat)
		checkTranscript(m.t, follower.memcache, "> cache_memlimit 32\nSERVER_ERROR ...cluster upgrade'")
		backup := filepath.Join(m.t.TempDir(), "backup")
		run(m.t, "", current, "backup", "--server", follower.memcache, backup)
		refused := clitest.Invoke(m.t, "", "cluster", "restore", "--cluster", follower.peer, "--cluster-key", m.key, backup)
		if refused.Code == 0 || !strings.Contains(refused.Stderr, "cluster upgrade") {
			m.t.Errorf("a restore into the old format: %+v", refused)
		}
	}
}

func (m *mixedCluster) wantFormat() {
	m.t.Helper()
	if got := m.status().Of(0).Version; got != m.format {
		m.t.Fatalf("the format is %d, want %d", got, m.format)
	}
}

// leadReleasedNodes runs while only the leader of shard 0 is new. It has raised an old format. "cluster upgrade"
// must not switch any shard to a format that the release lacks, so that the rollback still works.
func (m *mixedCluster) leadReleasedNodes(leader *node) {
	m.format = max(m.format, group.MinVersion)
	m.wantFormat()
	checkTranscript(m.t, leader.memcache, "> reserve jobs 1000 0 id\nEMPTY")
	testutil.Eventually(m.t, "a warning if the release lacks a format", func() bool { // a node may answer late
		result := clitest.Invoke(m.t, "", "cluster", "upgrade", "--cluster", m.nodes[1].peer, "--cluster-key", m.key,
			"--timeout", testutil.Timeout.String())
		if result.Code != 0 {
			m.t.Fatalf("cluster upgrade has failed: %s", result.Stderr)
		}
		return strings.Contains(result.Stderr, "still runs "+m.from.number) == m.from.isOutdated()
	})
	m.format = m.from.format
	m.admin(m.released, leader, "upgrade")
	m.awaitActivity(leader)
	if m.sharded {
		return
	}
	testutil.Eventually(m.t, "the leader finds its followers healthy", func() bool {
		return clitest.Invoke(m.t, "", "health", "--server", leader.memcache).Code == 0
	})
	first, err := strconv.Atoi(m.token)
	must(m.t, err)
	token := first + 100_000*m.checks // the log position skips ahead to it
	run(m.t, fmt.Sprintf(`{"key":"imported%d","value":"v","cas":%[1]d}`, token), current, "import", "--server", leader.memcache)
	m.stored += fmt.Sprintf("> gets imported%d\nVALUE imported%[1]d 0 1 %[1]d\nv\nEND\n", token)
}

// switchFormat ends the upgrade.
func (m *mixedCluster) switchFormat() {
	t, last := m.t, m.nodes[len(m.nodes)-1]
	m.wantFormat()
	m.admin(current, last, "upgrade")
	testutil.Eventually(t, "the last node has switched", func() bool { return m.status().Version == group.MaxVersion })
	m.admin(current, last, "evict", "expiring")
	m.stop(last)
	if m.from.isOutdated() {
		refused := clitest.StartAs(t, exec.Command(m.released, last.args...))
		if code, output := refused.Exit(); code <= 0 || !strings.Contains(output, "format version") {
			t.Fatalf("after the switch, the release exits with code %d:\n%s", code, output)
		}
	}
	m.start(last, current)
	m.check()
	m.awaitLeaseReads()
	if !m.sharded {
		before := m.awaitClient()
		m.admin(current, last, "transfer")
		if after := m.awaitClient(); after != before {
			t.Errorf("a transfer has raised the failed calls of the released client from %s to %s", before, after)
		}
	}
	for i := range m.checks {
		checkTranscript(t, last.memcache, fmt.Sprintf("> recv box\nMESSAGE box 3 ...\n%03d", i))
	}
	checkTranscript(t, last.memcache, "> recv box\nEMPTY\n> unlock held "+m.token+"\nUNLOCKED")
}

func hasUsedLease(n admin.NodeStatus) bool { return n.LeaseReads > 0 }

// awaitLeaseReads waits until every leader has served a read under its lease.
func (m *mixedCluster) awaitLeaseReads() {
	m.t.Helper()
	testutil.Eventually(m.t, "every leader uses its lease", func() bool {
		for _, n := range m.nodes {
			checkTranscript(m.t, n.memcache, strings.TrimSpace(m.stored))
		}
		status := m.status()
		unused := func(n admin.NodeStatus) bool { return n.Role == admin.Leader && !hasUsedLease(n) }
		return status.Leader != 0 && !slices.ContainsFunc(status.Nodes, unused)
	})
}

// check waits for all nodes, adds an item and a message, and verifies the data through every node.
func (m *mixedCluster) check() {
	m.t.Helper()
	if m.sharded {
		testutil.Eventually(m.t, "the shards are balanced", func() bool {
			status := m.status()
			return len(status.Shards) == len(m.nodes) && status.Balanced()
		})
	} else {
		m.admin(current, m.nodes[0], "status", "--wait=3")
	}
	if m.client != nil {
		m.awaitClient()
	}
	writer := m.nodes[m.checks%len(m.nodes)]
	checkTranscript(m.t, writer.memcache, fmt.Sprintf("> set item%d %[1]d 0 3\n> %03[1]d\nSTORED\n> send box 3\n> %03[1]d\nSENT ...", m.checks))
	m.stored += fmt.Sprintf("> get item%d\nVALUE item%[1]d %[1]d 3\n%03[1]d\nEND\n", m.checks)
	m.checks++
	m.checkProxy(writer)
	for _, n := range m.nodes {
		checkTranscript(m.t, n.memcache, m.stored+"> locks held\nLOCK held "+m.token+" ...\nEND")
		keys := clitest.Invoke(m.t, "", "keys", "item", "--server", n.memcache)
		if strings.Count(keys.Stdout, "\n") != m.checks {
			m.t.Fatalf("keys through %s: %+v, want %d", n.memcache, keys, m.checks)
		}
		m.checkOrder(n)
	}
}

// checkOrder lists and deletes a prefix through n, whose release may differ from the leader's.
func (m *mixedCluster) checkOrder(n *node) {
	m.t.Helper()
	ctx := m.t.Context()
	cl, err := client.Open(client.Config{Addr: n.memcache, Conns: 1, Timeout: testutil.Timeout})
	testutil.Must(m.t, err)
	defer cl.Close()
	testutil.Must(m.t, cl.SetMulti(ctx, map[string][]byte{"o:1": []byte("a"), "o:2": []byte("b"), "o:3": []byte("c"), "o:4": nil}))
	var got string
	for item, err := range cl.List(ctx, client.Range{Prefix: "o:", Before: "o:4", Reverse: true, Limit: 2}) {
		testutil.Must(m.t, err)
		got += item.Key + string(item.Value)
	}
	if deleted, err := cl.DeletePrefix(ctx, "o:"); got != "o:3co:2b" || deleted != 4 || err != nil {
		m.t.Fatalf("through %s: listed %q, and deleted %d (%v)", n.memcache, got, deleted, err)
	}
}

// awaitClient waits for a round without a failed call, and returns the number of earlier failures.
func (m *mixedCluster) awaitClient() (failures string) {
	m.t.Helper()
	fmt.Fprintln(m.client.Stdin) // if the client has exited, ReadLine fails
	failures, err := m.client.ReadLine()
	if err != nil {
		m.t.Fatal("the released client has failed or hangs: ", err)
	}
	return failures
}

// start returns when the node serves requests.
func (m *mixedCluster) start(n *node, program string) {
	m.t.Helper()
	m.launch(n, program)
	m.awaitReady(n)
}

func (m *mixedCluster) launch(n *node, program string) {
	n.program = program
	args := n.args
	if program == current {
		args = append(slices.Clip(args), "--lease-reads")
	}
	n.process = m.spawn(program, args...)
}

func (m *mixedCluster) awaitReady(n *node) {
	m.t.Helper()
	testutil.Eventually(m.t, "the node is ready", func() bool {
		response, err := http.Get("http://" + n.http + "/readyz")
		return err == nil && response.Body.Close() == nil && response.StatusCode == http.StatusOK
	})
}

func (m *mixedCluster) stop(n *node) {
	m.t.Helper()
	must(m.t, n.process.Process.Signal(syscall.SIGTERM))
	n.process.ReadLine() // it prints nothing, so this waits for the exit
	must(m.t, n.process.Stop())
}

// spawn starts a process that ends with the test, even if the test binary is killed.
func (m *mixedCluster) spawn(program string, args ...string) *testutil.Child {
	cmd := command(program, args...)
	cmd.Env = append(cmd.Env, serve.TetherVariable+"=yes")
	cmd.Stderr = io.MultiWriter(m.t.Output(), m.log)
	child, err := testutil.StartChild(cmd)
	must(m.t, err)
	m.t.Cleanup(child.Kill)
	return child
}

// admin runs a subcommand of "weensydb cluster" against a node.
func (m *mixedCluster) admin(program string, n *node, args ...string) {
	m.t.Helper()
	args = append(args, "--cluster", n.peer, "--cluster-key", m.key, "--timeout", testutil.Timeout.String())
	run(m.t, "", program, append([]string{"cluster"}, args...)...)
}

// status returns the view of the last node.
func (m *mixedCluster) status() admin.Status {
	m.t.Helper()
	key, err := transport.LoadKey(m.key)
	must(m.t, err)
	status, err := admin.Client{Addr: m.nodes[len(m.nodes)-1].peer, Key: key}.Status(m.t.Context())
	must(m.t, err)
	return status
}
