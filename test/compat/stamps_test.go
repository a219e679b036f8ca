//go:build integration && unix

package compat

import (
	"bufio"
	"context"
	"fmt"
	"maps"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"weensydb/internal/cluster/group"
	"weensydb/internal/testutil"
	"weensydb/internal/testutil/clitest"
)

// TestRelease070AndNotes goes back to 0.7.0 from a single server with stamped writes.
func TestRelease070AndNotes(t *testing.T) {
	testutil.SoakOnly(t)
	m := newMixedCluster(t, version9) // It only runs the proxy.
	released := m.released
	t.Parallel()
	dir, archive, proxy := t.TempDir(), filepath.Join(t.TempDir(), "archive"), testutil.ReserveAddr(t)
	n := startSingle(t, current, dir)
	m.startProxy(current, proxy, n.addr)
	checkTranscript(t, proxy, "> set n 0 0 1\n> 1\nSTORED")
	archiver := clitest.StartAs(t, exec.Command(released, "archive", "run", archive, "--server", n.addr, "--interval=100ms"))
	archiver.Expect("stored a base")
	backup := n.backUp()
	checkTranscript(t, proxy, "> add n 0 0 1 noreply\n> 5\n> incr n 1\n2")
	testutil.Eventually(t, "the archiver follows the log", func() bool {
		return strings.Contains(clitest.Succeed(t, "", "archive", "log", archive, "--prefix", "n"), `PUT n "2"`)
	})
	archiver.Signal(syscall.SIGTERM)
	archiver.Exit()
	n.kill()

	before := dataSums(t, dir)
	wantRefusal(t, "control has version 6", released, serveArgs(dir, "127.0.0.1:0", "")...)
	wantRefusal(t, "control has version 6", released, "verify", dir)
	if !maps.Equal(before, dataSums(t, dir)) {
		t.Error("the release has changed the directory")
	}
	run(t, "", current, "verify", dir)
	if records := clitest.Succeed(t, "", "inspect", "--records", dir); !strings.Contains(records, `{"kind":"note"`) {
		t.Errorf("the records have no note:\n%s", records)
	}

	snapshots, err := filepath.Glob(filepath.Join(dir, "*.snap"))
	must(t, err)
	wantRefusal(t, "has version 6", released, "verify", snapshots[0])
	if report := clitest.Succeed(t, "", "verify", snapshots[0]); !strings.Contains(report, " 1 item") {
		t.Errorf("verify prints %q", report)
	}
	run(t, "", released, "verify", restore(t, testutil.ReadSource(t, snapshots[0]))) // The restore has dropped the notes.

	archived, rescued := filepath.Join(t.TempDir(), "archived"), filepath.Join(t.TempDir(), "rescued")
	run(t, "", released, "archive", "restore", archive, archived, "--latest")
	run(t, "", current, "archive", "restore", dir, rescued, "--latest")
	for file, value := range map[string]string{backup: "1", archived: "2", rescued: "2"} {
		restored := filepath.Join(t.TempDir(), "restored")
		run(t, "", released, "verify", file)
		run(t, "", released, "restore", file, restored)
		checkTranscript(t, startSingle(t, released, restored).addr, "> get n\nVALUE n 0 1\n"+value+"\nEND")
	}
}

// A counter increments a key of its own through a proxy, and checks every reply.
type counter struct {
	key, proxy     string
	value, unknown int // the last reply, and the increments without one since

	successes, failures atomic.Int64
}

// count uses one connection until it fails, or ctx ends.
func (c *counter) count(ctx context.Context, t *testing.T) {
	conn, err := testutil.Connect(c.proxy)
	if err != nil {
		return
	}
	defer conn.Close()
	for in := bufio.NewReader(conn); ctx.Err() == nil; time.Sleep(time.Millisecond) {
		conn.SetDeadline(time.Now().Add(testutil.Timeout))
		fmt.Fprintf(conn, "incr %s 1\r\n", c.key) // The read reports a failure.
		reply, _ := in.ReadString('\n')
		value, err := strconv.Atoi(strings.TrimSpace(reply))
		if err != nil {
			c.unknown++
			c.failures.Add(1)
			return
		}
		if value <= c.value || value > c.value+c.unknown+1 {
			t.Errorf("%s is %d after %d and %d unknown outcomes", c.key, value, c.value, c.unknown)
		}
		c.value, c.unknown = value, 0
		c.successes.Add(1)
	}
}

type counters []*counter

func startCounters(t *testing.T, proxy, name string) (all counters) {
	ctx, cancel := context.WithCancel(t.Context())
	var running sync.WaitGroup
	t.Cleanup(running.Wait)
	t.Cleanup(cancel)
	for i := range 4 {
		c := &counter{key: fmt.Sprint(name, i), proxy: proxy}
		checkTranscript(t, proxy, "> set "+c.key+" 0 0 1\n> 0\nSTORED")
		running.Go(func() {
			for ; ctx.Err() == nil; time.Sleep(10 * time.Millisecond) {
				c.count(ctx, t)
			}
		})
		all = append(all, c)
	}
	return all
}

// await waits until each counter has completed a new write, and returns the number of failures so far.
func (all counters) await(t *testing.T) (failures int64) {
	t.Helper()
	for _, c := range all {
		before := c.successes.Load()
		testutil.Eventually(t, c.key+" is incremented", func() bool { return c.successes.Load() > before+1 })
		failures += c.failures.Load()
	}
	return failures
}

// TestUpgradeWithProxies follows the order of the changelog, while clients write through two proxies. One of them is
// never upgraded.
func TestUpgradeWithProxies(t *testing.T) {
	testutil.SoakOnly(t)
	for _, from := range []predecessor{fromLast, from070} {
		for name, shards := range map[string][]int{"replicas": {0, 0, 0}, "shards": {0, 1}} {
			t.Run(name+" of "+from.number, func(t *testing.T) {
				m := newMixedCluster(t, from.commit)
				m.from = from
				t.Parallel()
				m.upgradeWithProxies(shards)
			})
		}
	}
}

func (m *mixedCluster) upgradeWithProxies(shards []int) {
	t := m.t
	m.found(m.released, shards)
	servers := m.nodes[0].memcache
	for _, n := range m.nodes[1:] {
		m.start(n, m.released)
		servers += "," + n.memcache
	}
	m.check()
	oldAddr, newAddr := testutil.ReserveAddr(t), testutil.ReserveAddr(t)
	m.startProxy(m.released, oldAddr, servers)
	proxy := m.startProxy(m.released, newAddr, servers)
	old, upgraded := startCounters(t, oldAddr, "old"), startCounters(t, newAddr, "new")
	await := func() (failures int64) {
		old.await(t)
		return upgraded.await(t)
	}

	for _, n := range m.nodes {
		await()
		m.stop(n)
		m.start(n, current)
		m.check()
	}
	m.stop(&node{process: proxy})
	m.startProxy(current, newAddr, servers)
	await()

	m.admin(current, m.nodes[0], "upgrade")
	for _, n := range m.nodes {
		testutil.Eventually(t, "the node offers stamps", func() bool {
			return strings.HasPrefix(clitest.Ask(t, n.memcache, "protocol stamps"), "IDENTITY ")
		})
	}
	time.Sleep(time.Second) // The proxy remembers a refusal for that long.
	before := await()
	status := m.status()
	leader := m.nodes[status.Leader-1]
	backup := filepath.Join(t.TempDir(), "backup")
	run(t, "", current, "backup", backup, "--server", leader.memcache)
	checkTranscript(t, leader.memcache, "> snapshot\nSNAPSHOT ...")
	leader.process.Kill()
	if !group.Supports(m.from.format, group.Stamps) {
		wantRefusal(t, "newer than this version supports", m.released, leader.args...) // Its snapshot has notes.
	}
	m.start(leader, current)
	if after := await(); after != before || status.Version != group.MaxVersion {
		t.Errorf("in format %d, the crash has failed %d writes", status.Version, after-before)
	}
	m.check()
	run(t, "", m.released, "restore", backup, filepath.Join(t.TempDir(), "restored"))
}
