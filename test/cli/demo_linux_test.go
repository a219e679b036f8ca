//go:build integration

package cli

import (
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"weensydb/internal/cli/exit"
	"weensydb/internal/testutil"
	"weensydb/internal/testutil/clitest"
)

// startDemo starts cluster demo in tmp, with settings in its environment that it must ignore. It
// returns the process IDs of the nodes.
func startDemo(t *testing.T, tmp string) (demo *clitest.Child, pids []string) {
	const script = `TMPDIR=$1 WEENSYDB_CACHE=true exec "$0" cluster demo --restart-delay 3s >&2`
	demo = clitest.StartAs(t, exec.Command("sh", "-c", script, os.Args[0], tmp))
	for id := 1; id <= 3; id++ {
		pids = append(pids, demo.Expect(fmt.Sprintf(`^  %d +(\d+) +(?:leader|follower) `, id)))
	}
	return demo, pids
}

// isRunning reports whether a process exists and is not a zombie.
func isRunning(pid string) bool {
	stat, err := os.ReadFile("/proc/" + pid + "/stat")
	return err == nil && !strings.Contains(string(stat), ") Z ")
}

// TestDemo runs the commands that the demo suggests.
func TestDemo(t *testing.T) {
	testutil.SoakOnly(t)
	t.Parallel()
	tmp := t.TempDir()
	demo, pids := startDemo(t, tmp)
	suggested := func(command string) string {
		return command + demo.Expect(`^  `+regexp.QuoteMeta(os.Args[0])+` `+command+`( .*)`)
	}
	console, err := http.Get(demo.Expect(`^  (http://127\.0\.0\.1:\d+/)$`))
	check(t, err)
	console.Body.Close()
	if console.StatusCode != http.StatusOK {
		t.Errorf("the console answers %s", console.Status)
	}
	expect(t, suggested("set"), exit.CodeOK, `STORED`)
	expect(t, suggested("get"), exit.CodeOK, `^hello$`)
	leader, err := strconv.Atoi(demo.Expect(`^  kill -9 (\d+)$`))
	check(t, err)
	get, status, lock := suggested("get"), suggested("cluster status"), suggested("lock")

	check(t, syscall.Kill(leader, syscall.SIGKILL))
	expect(t, get, exit.CodeOK, `^hello$`)
	expect(t, strings.Replace(lock, "sleep 60", "true", 1), exit.CodeOK, ``)
	killed := slices.Index(pids, strconv.Itoa(leader)) + 1
	demo.Expect(fmt.Sprintf(`^node %d has stopped \(signal: killed\)`, killed))
	pids = append(pids, demo.Expect(fmt.Sprintf(`^restarted node %d as process (\d+)$`, killed)))
	expect(t, status+" --wait 3", exit.CodeOK, `3 of 3 voters`)

	// Through the node itself, which stops before the remaining voters can be listed.
	flags, asked := strings.TrimPrefix(status, "cluster status"), strconv.Itoa(killed%3+1)
	expect(t, "cluster remove --force "+asked+flags, exit.CodeOK, `^removed node `+asked+`\nvoters: \d; learners: \d\n.*does not tolerate`)
	demo.Expect(`^node ` + asked + ` has stopped for good: this node was removed`)

	demo.Signal(os.Interrupt)
	wantCleanExit(t, demo)
	for _, pid := range pids {
		if isRunning(pid) {
			t.Errorf("process %s outlives the demo", pid)
		}
	}
	if left, err := os.ReadDir(tmp); err != nil || len(left) > 0 {
		t.Errorf("the demo leaves %v (%v)", left, err)
	}
}

func TestDemoNodesEndWhenItIsKilled(t *testing.T) {
	t.Parallel()
	demo, pids := startDemo(t, t.TempDir())
	demo.Signal(syscall.SIGKILL)
	for _, pid := range pids {
		testutil.Eventually(t, "the end of process "+pid, func() bool { return !isRunning(pid) })
	}
}

func TestShardedDemo(t *testing.T) {
	testutil.SoakOnly(t)
	t.Parallel()
	demo := clitest.StartAs(t, exec.Command("sh", "-c", `TMPDIR=$1 exec "$0" cluster demo --shards 2 >&2`, os.Args[0], t.TempDir()))
	node := strings.Fields(demo.Expect(`^  1 +2 +\d+ +(?:leader|follower) +(.*)`))
	server := " --server " + demo.Expect(` get greeting --server (.*)`)
	flags := " --cluster " + node[3] + demo.Expect(`( --cluster-key .*)`)
	expect(t, "set k v"+server, exit.CodeOK, `STORED`)
	expect(t, "cluster status --wait 3"+flags, exit.CodeOK, `(?s)2 shards, .*\n1 +active +8\d\d\d .*\n1 +2 +`+node[3])
	expect(t, "cluster status --json"+flags, exit.CodeOK, `"shard":0.*"shard":1.*"shards":\[\{"id":0,"slots":8\d+,"items":\d,"bytes":.*"moving":`)
	expect(t, "cluster shard enable"+flags, exit.CodeOK, `shards are enabled`)
	expect(t, "cluster upgrade"+flags, exit.CodeOK, `already uses format 10`)
	expect(t, "cluster transfer"+flags, exit.CodeRefused, `name one with --shard`)
	expect(t, "cluster transfer --shard 2"+flags, exit.CodeRefused, `no shard 2`)
	expect(t, "cluster transfer --shard 0"+flags, exit.CodeOK, `is the leader of shard 0`)
	expect(t, "cluster remove 3 --force --shard 1"+flags, exit.CodeOK, `^removed node 3 of shard 1\nvoters: \d; learners: \d\n`)
	expect(t, "cluster shard remove 2"+flags, exit.CodeRefused, `no shard 2`)
	expect(t, "cluster shard remove 1"+flags, exit.CodeOK, `^removed shard 1\n`)
	demo.Expect(`^node 2 of shard 1 has stopped for good: .*the shard was removed`)
	expect(t, "get k"+server, exit.CodeOK, `^v$`)
	demo.Signal(os.Interrupt)
	wantCleanExit(t, demo)
}
