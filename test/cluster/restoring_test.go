//go:build integration && linux

package cluster

import (
	"fmt"
	"io/fs"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"testing"

	"weensydb/internal/cluster/admin"
	"weensydb/internal/testutil/clitest"
)

// makeBackup returns a file with items of all kinds and two messages, and the export of its items.
func makeBackup(t *testing.T) (file string, exported []string) {
	_, addr := clitest.OpenIn(t, t.TempDir())
	clitest.AllKinds(t, addr)
	clitest.Succeed(t, "", "send", "jobs", "first", "--server", addr)
	clitest.Succeed(t, "", "send", "jobs", "second", "--server", addr)
	file = filepath.Join(t.TempDir(), "backup")
	clitest.Succeed(t, "", "backup", file, "--server", addr)
	return file, clitest.Exported(t, addr)
}

// startEmptyNodes starts three nodes that wait for cluster create.
func startEmptyNodes(t *testing.T) *testbed {
	b := newTestbed(t, calmTimeout/2)
	for _, n := range b.nodes {
		i := slices.Index(n.flags, "--bootstrap")
		n.flags = slices.Delete(n.flags, i, i+2)
		n.start()
	}
	for _, n := range b.nodes {
		b.await(n.name+" waits for a cluster", func() bool {
			_, reason := n.get("/readyz")
			return strings.Contains(reason, "cluster create")
		})
	}
	return b
}

// administer runs a subcommand of cluster.
func (b *testbed) administer(args ...string) clitest.Outcome {
	first := b.nodes[0]
	return clitest.Invoke(b.t, "", slices.Concat([]string{"cluster"}, args,
		[]string{"--cluster", first.peer, "--cluster-key", first.key})...)
}

func wantOutcome(t *testing.T, o clitest.Outcome, code int, parts ...string) {
	t.Helper()
	for _, part := range parts {
		if o.Code != code || !strings.Contains(o.Stdout+o.Stderr, part) {
			t.Fatalf("got %+v, want code %d and %q", o, code, part)
		}
	}
}

// archivedObjects counts the segments and bases in a directory.
func archivedObjects(dir string) (count int) {
	filepath.WalkDir(dir, func(path string, e fs.DirEntry, err error) error { // objects come and go
		if err == nil && !e.IsDir() && filepath.Dir(path) != dir && !strings.Contains(path, "probe") {
			count++
		}
		return nil
	})
	return count
}

// wantStockErrors checks that no stock client takes the refusal of a node for a miss or a success.
func wantStockErrors(t *testing.T, n *node) {
	_, port, _ := net.SplitHostPort(n.memcache)
	var running sync.WaitGroup
	for _, library := range stockLibraries {
		for variant := range 2 {
			c := outageCall{Child: library.start(t, net.JoinHostPort("127.0.0.1", port), variant)}
			running.Go(func() {
				if got := c.ask("get", "plain", "0"); !strings.HasPrefix(got, "error") {
					t.Errorf("a get of %s %d returns %q", library.name, variant, got)
				}
			})
		}
	}
	running.Wait()
}

func TestCreateWithRestore(t *testing.T) {
	t.Parallel()
	needStockClients(t)
	file, exported := makeBackup(t)
	b := startEmptyNodes(t)
	first, archive := b.nodes[0], t.TempDir()
	archiver := clitest.Start(t, "archive", "run", archive, "--server", b.addresses())

	damaged := filepath.Join(t.TempDir(), "damaged")
	content, err := os.ReadFile(file)
	check(t, err)
	check(t, os.WriteFile(damaged, content[:len(content)-1], 0o600))
	wantOutcome(t, b.administer("create", "--restore", damaged), 1, damaged)
	wantOutcome(t, b.administer("create", "--restore", ""), 2, "--restore needs")
	wantOutcome(t, b.administer("create", "--cancel-flush"), 2, "apply only to --restore")
	wantOutcome(t, b.administer("status"), 1, "not a member")

	// This is what a command leaves that is killed before its load.
	killed := &admin.Creation{Nodes: []string{first.peer}, Key: b.key, Restore: new(admin.BackupSummary)}
	check(t, killed.Found(t.Context()))
	_, err = killed.Await(t.Context())
	check(t, err)
	for _, n := range b.nodes {
		b.await(n.name+" reports the restore", func() bool {
			status, body := n.get("/readyz")
			return status == http.StatusServiceUnavailable && body == "restoring\n"
		})
	}
	const advice = "run 'weensydb cluster create --restore FILE' or 'weensydb cluster restore FILE' again"
	wantStockErrors(t, b.nodes[1])
	wantOutcome(t, clitest.Invoke(t, "", "health", "--server", first.memcache), 1, "A restore is in progress", advice)
	wantOutcome(t, b.administer("status"), 1, "restoring", advice)
	wantOutcome(t, b.administer("create"), 1, "is a member")
	archiver.Expect("cannot start archiving")
	if count := archivedObjects(archive); count > 0 {
		t.Fatalf("the archiver has stored %d objects of a restoring cluster", count)
	}

	const seen = 1 << 45
	created := b.administer("create", "--restore", file, "--after-token", fmt.Sprint(seen))
	wantOutcome(t, created, 0, ": 1 shard, 3 nodes\n", "restored 10 items and 2 messages")
	for _, n := range b.nodes {
		if !n.ready() {
			t.Errorf("%s is not ready", n.name)
		}
		if got := clitest.Invoke(t, "", "health", "--server", n.memcache); strings.Contains(got.Stdout, "restore") {
			t.Errorf("%s still reports %s", n.name, got.Stdout)
		}
	}
	if got := clitest.Exported(t, b.nodes[2].memcache); !slices.Equal(got, exported) {
		t.Errorf("the cluster has %.100q, want %.100q", got, exported)
	}
	reply := first.ask("ms new 1 c\r\nx\r\n")
	if token, _ := strconv.Atoi(strings.Trim(reply, "HDc \r\n")); token <= seen {
		t.Errorf("got %q, want a token above %d", reply, seen)
	}
	b.await("the archiver stores objects", func() bool { return archivedObjects(archive) > 0 })
	archiver.Expect("starting the archive")
	archiver.Signal(syscall.SIGTERM)
	if code, output := archiver.Exit(); code != 0 {
		t.Errorf("the archiver exits with code %d: %s", code, output)
	}

	wantOutcome(t, b.administer("create", "--restore", file), 1, "is a member")
	if got := first.ask("mg new v\r\n"); got != "VA 1\r\nx\r\n" {
		t.Errorf("after another create, a get returns %q", got)
	}
}

// A node that has waited for a cluster has no data, so its directory is good for a restore without shards.
func TestRestoreIntoDirectoryOfWaitingNode(t *testing.T) {
	t.Parallel()
	file, exported := makeBackup(t)
	b := startEmptyNodes(t)
	first := b.nodes[0]
	first.kill()
	first.expect(0, "", "restore", file, first.dir)
	first.found()
	first.start()
	b.await("the other nodes join", func() bool { return b.nodes[1].ready() && b.nodes[2].ready() })
	if got := clitest.Exported(t, b.nodes[2].memcache); !slices.Equal(got, exported) {
		t.Errorf("the cluster has %.100q, want %.100q", got, exported)
	}
}
