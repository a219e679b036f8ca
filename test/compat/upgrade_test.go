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
	"strings"
	"syscall"
	"testing"

	"weensydb/internal/cli/serve"
	"weensydb/internal/cluster/admin"
	"weensydb/internal/cluster/group"
	"weensydb/internal/cluster/transport"
	"weensydb/internal/testutil"
	"weensydb/internal/testutil/clitest"
	"weensydb/internal/testutil/clustertest"
)

// TestUpgrade upgrades a cluster of each release node by node, rolls it back, upgrades it again and
// switches its format, while the Go client of that release uses it. The new nodes run with
// --lease-reads. It needs SIGTERM, and so Unix.
func TestUpgrade(t *testing.T) {
	testutil.SkipInPlainRun(t)
	t.Parallel()
	releases := []struct {
		name, commit string
		format       int
		shards       []int // of each node
		quick        bool  // it also runs in CI
	}{
		{"0.2.0", version2, 2, []int{0, 0, 0}, true},
		{"0.3.0", version4, 4, []int{0, 0, 0}, false},
		{"0.3.0-shards", version4, 4, []int{0, 1}, false},
		{"0.4.0", version6, 6, []int{0, 0, 0}, false},
		{"0.4.0-shards", version6, 6, []int{0, 1}, false},
		{"0.5.0", version7, 7, []int{0, 0, 0}, false},
		{"0.5.0-shards", version7, 7, []int{0, 1}, false},
		{"0.6.0", version8, 8, []int{0, 0, 0}, false},
		{"0.6.0-shards", version8, 8, []int{0, 1}, false},
		{"0.7.0", version9, 9, []int{0, 0, 0}, false},
		{"0.7.0-shards", version9, 9, []int{0, 1}, true},
	}
	for _, c := range releases {
		t.Run(c.name, func(t *testing.T) {
			if !c.quick {
				testutil.SoakOnly(t)
			}
			released := testutil.BuildRelease(t, c.commit)
			client := testutil.BuildWithRelease(t, c.commit, "testdata/released_client.go")
			t.Parallel() // after the builds, which the cases share
			m := foundMixedCluster(t, released, client, c.format, c.shards)
			m.refuseJobs()
			if c.name == "0.6.0" {
				m.killLeaders()
			}
			for _, program := range []string{released, current, released, current} {
				m.roll(program)
			}
			m.switchFormat()
			if c.format < group.MaxVersion {
				m.refuseReleasedNodes()
			}
		})
	}
}

// The first formats with lease reads and with eviction.
const leaseFormat, evictionFormat = 5, 6

// A mixedCluster is a cluster whose nodes run either of two programs.
type mixedCluster struct {
	t             *testing.T
	released, key string
	format        int // in which the release creates a cluster
	nodes         []*node
	sharded       bool            // each node is a shard of its own
	client        *testutil.Child // testdata/released_client.go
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

// foundMixedCluster lets the nodes join through each other, with alternating programs.
func foundMixedCluster(t *testing.T, released, client string, format int, shards []int) *mixedCluster {
	root := t.TempDir()
	m := &mixedCluster{t: t, released: released, format: format, key: filepath.Join(root, "key"), sharded: shards[1] != 0}
	var err error
	m.log, err = os.Create(filepath.Join(root, "log"))
	must(t, err)
	t.Cleanup(func() { m.log.Close() })
	var addrs []string
	for i, shard := range shards {
		n := &node{peer: testutil.ReserveAddr(t), memcache: testutil.ReserveAddr(t), http: testutil.ReserveAddr(t)}
		n.dir = filepath.Join(root, fmt.Sprint(i))
		flags := []string{"--dir", n.dir, "--memory=32M", "--cluster", n.peer, "--cluster-key", m.key}
		n.args = append([]string{"serve", "--weensy=", "--memcache", n.memcache, "--http", n.http, "--election-timeout", clustertest.Calm.String()}, flags...)
		if i == 0 {
			run(t, "", released, append([]string{"cluster", "init"}, flags...)...)
		} else {
			n.args = append(n.args, "--join", m.nodes[i-1].peer)
		}
		if shard != 0 {
			n.args = append(n.args, "--shard", fmt.Sprint(shard))
		}
		m.nodes = append(m.nodes, n)
		addrs = append(addrs, n.memcache)
	}
	m.start(m.nodes[0], released)
	checkTranscript(t, m.nodes[0].memcache, "> lock held 3600000\nLOCKED 1 ...")
	m.client = m.spawn(client, strings.Join(addrs, ","))
	m.awaitClient()
	if m.sharded {
		m.admin(released, m.nodes[0], "shard", "enable")
	}
	for i, n := range m.nodes[1:] {
		m.start(n, []string{current, released}[i%2])
	}
	m.check()
	return m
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
		if i == 0 && program == current {
			m.switchTooEarly()
			m.awaitActivity(n)
			m.awaitTop(n)
		}
		if i == 0 && !m.sharded {
			m.admin(m.released, n, "transfer", "1")
			if program == current {
				m.leadReleasedNodes(n)
			}
			m.check()
		}
		if i == 0 && program == current {
			m.refuseJobs()
		}
	}
}

// switchTooEarly runs "cluster upgrade" while only the first node is new. No shard may switch, so that
// the rollback still works. With shards, either the command or the node that it asks must be new.
func (m *mixedCluster) switchTooEarly() {
	m.admin(current, m.nodes[1], "upgrade")
	m.admin(m.released, m.nodes[0], "upgrade")
	if m.format >= evictionFormat {
		return
	}
	for _, n := range m.nodes[:2] {
		o := clitest.Invoke(m.t, "", "cluster", "evict", "any", "--cluster", n.peer, "--cluster-key", m.key)
		if o.Code == 0 || !strings.Contains(o.Stderr, "cluster upgrade") {
			m.t.Errorf("cluster evict before the switch: %+v", o)
		}
	}
}

// leadReleasedNodes uses features of the leader that its followers may lack.
func (m *mixedCluster) leadReleasedNodes(leader *node) {
	testutil.Eventually(m.t, "the leader finds its followers healthy", func() bool {
		return clitest.Invoke(m.t, "", "health", "--server", leader.memcache).Code == 0
	})
	token := 100_000 * m.checks // the log position skips ahead to it
	run(m.t, fmt.Sprintf(`{"key":"imported%d","value":"v","cas":%[1]d}`, token), current, "import", "--server", leader.memcache)
	m.stored += fmt.Sprintf("> gets imported%d\nVALUE imported%[1]d 0 1 %[1]d\nv\nEND\n", token)
}

// switchFormat ends the upgrade.
func (m *mixedCluster) switchFormat() {
	t, last := m.t, m.nodes[len(m.nodes)-1]
	if got := m.status().Version; got != m.format {
		t.Fatalf("the format has changed from %d to %d by itself", m.format, got)
	}
	status := m.status()
	warned := strings.Contains(strings.Join(status.Warnings, "\n"), "--lease-reads has no effect")
	lacksLeases := m.format < leaseFormat
	if warned != lacksLeases || lacksLeases && slices.ContainsFunc(status.Nodes, hasUsedLease) {
		t.Errorf("before the switch, the status is %+v", status)
	}
	m.admin(current, last, "upgrade")
	testutil.Eventually(t, "the last node has switched", func() bool { return m.status().Version == group.MaxVersion })
	m.admin(current, last, "evict", "expiring")
	m.stop(last)
	if m.format < group.MaxVersion {
		refused := clitest.StartAs(t, exec.Command(m.released, last.args...))
		if code, output := refused.Exit(); code <= 0 || !strings.Contains(output, "format version") {
			t.Fatalf("after the switch, the release exits with code %d:\n%s", code, output)
		}
	}
	m.start(last, current)
	m.check()
	m.useJobs()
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
	checkTranscript(t, last.memcache, "> recv box\nEMPTY\n> unlock held 1\nUNLOCKED")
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
	m.awaitClient()
	writer := m.nodes[m.checks%len(m.nodes)]
	checkTranscript(m.t, writer.memcache, fmt.Sprintf("> set item%d %[1]d 0 3\n> %03[1]d\nSTORED\n> send box 3\n> %03[1]d\nSENT ...", m.checks))
	m.stored += fmt.Sprintf("> get item%d\nVALUE item%[1]d %[1]d 3\n%03[1]d\nEND\n", m.checks)
	m.checks++
	m.checkProxy(writer)
	for _, n := range m.nodes {
		checkTranscript(m.t, n.memcache, m.stored+"> locks held\nLOCK held 1 ...\nEND")
		keys := clitest.Invoke(m.t, "", "keys", "item", "--server", n.memcache)
		if strings.Count(keys.Stdout, "\n") != m.checks {
			m.t.Fatalf("keys through %s: %+v, want %d", n.memcache, keys, m.checks)
		}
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
	n.program = program
	args := n.args
	if program == current {
		args = append(slices.Clip(args), "--lease-reads")
	}
	n.process = m.spawn(program, args...)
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
	args = append(args, "--cluster", n.peer, "--cluster-key", m.key, "--timeout", timeout.String())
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
