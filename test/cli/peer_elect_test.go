//go:build integration

package cli

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"weensydb/internal/testutil"
	"weensydb/internal/testutil/clitest"
)

// TestPeerElect: the command runs on the highest peer. It moves to a higher one that starts, and
// back when that one is killed, each time with a larger fencing token.
func TestPeerElect(t *testing.T) {
	testutil.SoakOnly(t)
	clitest.NeedShell(t)
	dir := testutil.SocketDir(t)
	t.Setenv("WEENSYDB_PEERS", fmt.Sprintf("1=unix:%[1]s/1,2=unix:%[1]s/2,3=unix:%[1]s/3", dir))
	start := func(id string) *exec.Cmd {
		// The loop ends with the peer, also on a system without the watchdog.
		script := "echo " + id + " $WEENSYDB_FENCE >>log; while kill -0 $PPID; do sleep 0.1; done"
		peer := exec.Command(os.Getenv("weensydb"), "peer", "elect", "--id", id, "--ttl", "1s", "--", "sh", "-c", script)
		peer.Dir = dir
		if err := peer.Start(); err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() {
			peer.Process.Kill()
			peer.Wait()
		})
		return peer
	}
	var fence uint64
	leads := func(want string) {
		t.Helper()
		testutil.Eventually(t, "peer "+want+" leads with a larger token", func() bool {
			log, _ := os.ReadFile(filepath.Join(dir, "log")) // absent until the first election
			for line := range strings.Lines(string(log)) {
				var id string
				var token uint64
				if n, _ := fmt.Sscan(line, &id, &token); n == 2 && id == want && token > fence {
					fence = token
					return true
				}
			}
			return false
		})
	}
	start("1")
	second := start("2")
	leads("2")
	third := start("3")
	leads("3")
	third.Process.Kill()
	leads("2")
	second.Process.Signal(syscall.SIGTERM)
	if second.Wait(); second.ProcessState.Success() {
		t.Error("a peer whose command was terminated exits with 0")
	}
	if _, err := os.Stat(filepath.Join(dir, "weensydb-peer-1-bully")); err != nil {
		t.Error(err)
	}
}

// TestElectExit: a command that exits by itself is not restarted, and sets the exit code.
func TestElectExit(t *testing.T) {
	clitest.NeedShell(t)
	t.Chdir(t.TempDir())
	o := clitest.Invoke(t, "", "peer", "elect", "--id=1", "--peers=1=unix:"+testutil.SocketDir(t)+"/1", "--", "sh", "-c", "echo $WEENSYDB_FENCE; exit 7")
	if o.Code != 7 || o.Stdout != "1000000001\n" {
		t.Errorf("%+v", o)
	}
}
