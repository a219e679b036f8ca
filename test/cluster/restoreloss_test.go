//go:build integration && linux

package cluster

import (
	"crypto/rand"
	"fmt"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"syscall"
	"testing"
	"time"

	"weensydb/internal/cli/exit"
	"weensydb/internal/cluster/admin"
	"weensydb/internal/cluster/transport"
	"weensydb/internal/testutil"
	"weensydb/internal/testutil/clitest"
)

// makeLargeBackup returns a file that takes several calls to load, and its content.
func makeLargeBackup(t *testing.T) (file string, content []byte) {
	_, addr := clitest.OpenIn(t, t.TempDir())
	value := make([]byte, 100_000)
	for i := range 30 {
		rand.Read(value)
		clitest.Succeed(t, string(value), "set", fmt.Sprint("large", i), "-", "--server", addr)
	}
	file = filepath.Join(t.TempDir(), "backup")
	clitest.Succeed(t, "", "backup", file, "--server", addr)
	content, err := os.ReadFile(file)
	check(t, err)
	return file, content
}

// killDuringLoad starts empty nodes, and kills a restore that has loaded some items. To hold it there, a pipe
// takes the place of the backup after the verification.
func killDuringLoad(t *testing.T, nodes []*node, key *transport.Key) {
	file, content := makeLargeBackup(t)
	first := nodes[0]
	listener, err := net.Listen("tcp", first.peer)
	check(t, err)
	check(t, listener.(*net.TCPListener).SetDeadline(time.Now().Add(testutil.Timeout)))
	command := clitest.Start(t, "cluster", "create", "--restore", file,
		"--cluster", first.peer, "--cluster-key", first.key)
	conn, err := listener.Accept() // the command has verified the file
	check(t, err)
	conn.Close()
	listener.Close()

	check(t, os.Remove(file))
	check(t, syscall.Mkfifo(file, 0o600))
	pipe, err := os.OpenFile(file, os.O_RDWR, 0)
	check(t, err)
	defer pipe.Close()
	for _, n := range nodes {
		n.start()
	}
	check(t, pipe.SetDeadline(time.Now().Add(testutil.Timeout)))
	_, err = pipe.Write(content[:len(content)-1])
	check(t, err)
	testutil.Retry(t, func() error {
		status, err := admin.Client{Addr: first.peer, Key: key}.Status(t.Context())
		if err == nil && slices.ContainsFunc(status.Shards, func(s admin.ShardStatus) bool { return s.Items == 0 }) {
			return fmt.Errorf("a shard has no items: %+v", status.Shards)
		}
		return err
	})
	command.Signal(syscall.SIGKILL)
	command.Exit()
}

func wantRestoring(t *testing.T, nodes []*node) {
	t.Helper()
	for _, n := range nodes {
		testutil.Eventually(t, n.name+" reports the restore", func() bool {
			status, body := n.get("/readyz")
			if status == http.StatusOK {
				t.Fatalf("%s is ready with a part of the backup", n.name)
			}
			return body == "restoring\n"
		})
	}
}

// A restore is killed, and then shard 0 is lost and replaced. Only another restore may open the cluster.
func TestKilledRestoreLosesFirstShard(t *testing.T) {
	testutil.SoakOnly(t)
	t.Parallel()
	keyFile := filepath.Join(t.TempDir(), "key")
	key, err := transport.CreateKey(keyFile)
	check(t, err)
	nodes, all := newTwoShards(t, keyFile)
	first := nodes[0]
	admin := func(words ...string) []string {
		return slices.Concat([]string{"cluster"}, words, []string{"--cluster", all, "--cluster-key", keyFile})
	}
	killDuringLoad(t, nodes, key)
	wantRestoring(t, nodes)
	_, target := clitest.Open(t)
	copied := clitest.Invoke(t, "", "import", "--from-memcached", nodes[3].memcache, "--server", target, "--timeout=1s")
	if copied.Code != exit.CodeRefused && copied.Code != exit.CodeUnreachable {
		t.Errorf("an import from the restoring cluster must fail: %+v", copied)
	}

	for _, n := range nodes[:3] {
		n.kill()
		check(t, os.RemoveAll(n.dir))
	}
	first.expect(exit.CodeOK, "gave up shard 0",
		admin("shard", "abandon", "0", "--force", "--dir", first.dir, "--advertise", first.peer, "--memory=32M")...)
	first.start()
	wantRestoring(t, nodes[:1])
	for _, n := range nodes[1:3] {
		n.start()
	}

	file, exported := makeBackup(t)
	first.expect(exit.CodeOK, "(?s)2 shards, 6 nodes\n.*restored 10 items", admin("create", "--restore", file)...)
	if got := clitest.Exported(t, nodes[4].memcache); !slices.Equal(got, exported) {
		t.Errorf("the cluster has %.100q, want %.100q", got, exported)
	}
}
