package compat

import (
	"fmt"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"weensydb/internal/testutil"
)

// A node is a member of a cluster that can be restarted with another program.
type node struct {
	dir, peer, memcache string
	process             *testutil.Child
}

// checkMixedCluster lets each program join, lead, follow, relay requests, and
// continue from the other's directory.
func checkMixedCluster(t *testing.T, current string) {
	testutil.SkipInPlainRun(t)
	released, root := testutil.BuildRelease(t, version2), t.TempDir()
	t.Setenv("WEENSYDB_CLUSTER_KEY", filepath.Join(root, "key"))
	var nodes [3]*node
	for i := range nodes {
		nodes[i] = &node{dir: filepath.Join(root, fmt.Sprint(i)), peer: testutil.ReserveAddr(t), memcache: testutil.ReserveAddr(t)}
	}
	start := func(i int, program string) {
		n := nodes[i]
		if n.process != nil {
			n.process.Kill()
		}
		cmd := exec.Command(program, "serve", "--dir", n.dir, "--memory=32M", "--weensy=", "--memcache", n.memcache, "--cluster", n.peer, "--join", nodes[max(0, i-1)].peer)
		if i == 0 {
			cmd.Args = cmd.Args[:len(cmd.Args)-2]
		}
		cmd.Stderr = t.Output()
		var err error
		n.process, err = testutil.StartChild(cmd)
		must(t, err)
		t.Cleanup(n.process.Kill)
	}
	// An election can interrupt any command.
	retry := func(want, program string, args ...string) {
		t.Helper()
		testutil.Eventually(t, fmt.Sprintf("%s %q prints %q", filepath.Base(program), args, want), func() bool {
			out, err := exec.Command(program, args...).Output()
			return err == nil && strings.Contains(string(out), want)
		})
	}
	lead := func(i int, program string) {
		retry("", program, "cluster", "status", "--cluster", nodes[i].peer, "--wait", "3")
		retry("is the leader", program, "cluster", "transfer", fmt.Sprint(i+1), "--cluster", nodes[i].peer)
	}
	writes := 0
	exchange := func() {
		for i, n := range nodes {
			writes++
			value := fmt.Sprint("value", writes)
			retry("", released, "set", "--server", n.memcache, value, value)
			retry(value, current, "get", "--server", nodes[(i+1)%len(nodes)].memcache, value)
		}
		retry("value1", current, "get", "--server", nodes[0].memcache, "value1")
	}

	run(t, "", released, "cluster", "init", "--dir", nodes[0].dir, "--memory=32M", "--cluster", nodes[0].peer)
	start(0, released)
	start(1, current)
	retry("", current, "set", "--server", nodes[1].memcache, "joined", "1") // so that it is node 2
	start(2, released)
	lead(0, current)
	exchange()
	lead(1, released)
	run(t, `{"key":"imported","value":"v","cas":5000}`, current, "import", "--server", nodes[1].memcache)
	exchange()
	start(0, current)
	start(1, released)
	lead(1, current)
	exchange()
	retry("v", released, "get", "--server", nodes[2].memcache, "imported")
	lead(0, released)
	exchange()
	testutil.Eventually(t, "a leader finds its released peers healthy", func() bool {
		lead(0, current) // in this format, a follower relays the request
		return exec.Command(current, "health", "--server", nodes[0].memcache).Run() == nil
	})
}
