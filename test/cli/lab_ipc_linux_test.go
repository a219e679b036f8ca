//go:build integration

package cli

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/prometheus/procfs"

	"weensydb/internal/cli/exit"
	"weensydb/internal/testutil"
	"weensydb/internal/testutil/clitest"
)

// awaitEcho returns the echo process of a command, once the command has a file open whose name
// contains a mark.
func awaitEcho(t *testing.T, pid int, mark string) (echo procfs.Proc) {
	t.Helper()
	testutil.Eventually(t, "the measurement", func() bool {
		parent, _ := procfs.NewProc(pid)
		open, _ := parent.FileDescriptorTargets()
		if !slices.ContainsFunc(open, func(name string) bool { return strings.Contains(name, mark) }) {
			return false
		}
		all, _ := procfs.AllProcs()
		return slices.ContainsFunc(all, func(p procfs.Proc) bool {
			stat, err := p.Stat()
			echo = p
			return err == nil && stat.PPID == pid && stat.NumThreads > 1 // not the Go runtime's probe for pidfd
		})
	})
	return echo
}

// TestLabIPCCleansUp ends either process during a measurement. "(deleted)" shows that the region or the
// file has already lost its name.
func TestLabIPCCleansUp(t *testing.T) {
	const interrupt, killEcho, killCommand = "interrupt", "kill the echo process", "kill the command"
	type scenario struct{ method, mark, action string }
	cases := []scenario{{"shm", "(deleted)", killCommand}, {"udp", "socket:", killEcho}, {"file", "(deleted)", interrupt}}
	if !testutil.Quick() {
		cases = cases[:1]
		for _, c := range []scenario{{"shm", "(deleted)", ""}, {"pipe", "pipe:", ""}, {"file", "(deleted)", ""}, {"unix", "socket:", ""}, {"udp", "socket:", ""}, {"tcp", "socket:", ""}, {"rpc", "socket:", ""}} {
			cases = append(cases, scenario{c.method, c.mark, interrupt}, scenario{c.method, c.mark, killEcho})
		}
	}
	for _, c := range cases {
		t.Run(fmt.Sprint(c.method, ", ", c.action), func(t *testing.T) {
			ownTempDir(t)
			command := clitest.Start(t, "lab", "ipc", c.method, "--count", "100000000", "--size", "60000")
			echo, want := awaitEcho(t, command.Cmd.Process.Pid, c.mark), ""
			switch c.action {
			case interrupt:
				command.Signal(os.Interrupt)
				want = "weensydb: interrupted"
			case killEcho:
				syscall.Kill(echo.PID, syscall.SIGKILL)
				want = "weensydb: " + c.method + ": "
			case killCommand:
				command.Signal(os.Kill)
			}
			if code, said := command.Exit(); want != "" && (code != exit.CodeRefused || !strings.HasPrefix(said, want)) {
				t.Errorf("exit code %d: %s", code, said)
			}
			testutil.Eventually(t, "the end of the echo process", func() bool {
				stat, err := echo.Stat()
				return err != nil || stat.State == "Z"
			})
		})
	}
}

func TestLabFork(t *testing.T) {
	allSay(t, "lab", []commandLine{{"fork", exit.CodeOK, "child   reads  shared = 2 at"}})
}
