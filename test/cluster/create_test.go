//go:build integration && linux

package cluster

import (
	"errors"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"

	"github.com/bradfitz/gomemcache/memcache"

	"weensydb/internal/cli/exit"
	"weensydb/internal/cluster/transport"
	"weensydb/internal/testutil"
)

// expect runs the program, and checks its exit code and that its output matches pattern.
func (n *node) expect(code int, pattern string, args ...string) {
	n.t.Helper()
	cmd := n.command(args...)
	output, _ := cmd.CombinedOutput() // the error is the exit code
	if cmd.ProcessState.ExitCode() != code || !regexp.MustCompile(pattern).Match(output) {
		n.t.Fatalf("%q: %v, want exit code %d and %q:\n%s", args, cmd.ProcessState, code, pattern, output)
	}
}

// newTwoShards returns stopped nodes with the settings that "weensydb setup" generates, and the list of them.
func newTwoShards(t *testing.T, key string) (nodes []*node, all string) {
	var peers []string
	for i := range 6 {
		n := newNode(t, fmt.Sprint("node ", i), key)
		nodes, peers = append(nodes, n), append(peers, n.peer)
	}
	all = strings.Join(peers, ",")
	for i, n := range nodes {
		n.flags = []string{"--join", all, "--shard", fmt.Sprint(i / 3), fmt.Sprint("--enable-shards=", i >= 3)}
	}
	return nodes, all
}

func TestCreateAndLoseDisks(t *testing.T) {
	testutil.SoakOnly(t)
	t.Parallel()
	key := filepath.Join(t.TempDir(), "key")
	_, err := transport.CreateKey(key)
	check(t, err)
	nodes, all := newTwoShards(t, key)
	first := nodes[0]
	var servers []string
	for _, n := range nodes {
		n.start()
		servers = append(servers, n.memcache)
	}
	admin := func(words ...string) []string {
		return append(append([]string{"cluster"}, words...), "--cluster", all, "--cluster-key", key)
	}
	first.expect(exit.CodeOK, `(?m)^created cluster [0-9a-f]{16}: 2 shards, 6 nodes\n\z`, admin("create")...)
	first.expect(exit.CodeRefused, `is a member of cluster`, admin("create")...)

	first.signal(syscall.SIGSTOP)
	first.expect(exit.CodeOK, `"address":"`+first.peer+`","role":"unreachable"`, admin("status", "--json")...)

	erase := func(erased []*node) {
		for _, n := range erased {
			n.kill()
		}
		for _, n := range erased {
			check(t, os.RemoveAll(n.dir))
			n.start()
		}
	}
	wantOutage := func(erased []*node, reason string) {
		t.Helper()
		for _, n := range erased {
			testutil.Eventually(t, n.name+" explains its wait", func() bool {
				status, body := n.get("/readyz")
				if status == http.StatusOK {
					t.Fatalf("%s is ready", n.name)
				}
				return strings.Contains(body, reason)
			})
			if _, err := memcache.New(n.memcache).Get("key"); err == nil || errors.Is(err, memcache.ErrCacheMiss) {
				t.Errorf("a client of %s gets %v", n.name, err)
			}
		}
		if output, err := first.command("health", "--server", strings.Join(servers, ",")).CombinedOutput(); err == nil {
			t.Errorf("health succeeds: %s", output)
		}
	}
	erase(nodes[:3])
	wantOutage(nodes[:3], "shard abandon")
	first.expect(exit.CodeRefused, `is a member of cluster .*\(shard 1\)`, admin("create")...)
	erase(nodes[3:])
	wantOutage(nodes, "only if this is a new cluster")
}
