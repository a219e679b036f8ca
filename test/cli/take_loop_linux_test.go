//go:build integration

package cli

import (
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"

	"weensydb/internal/testutil"
	"weensydb/internal/testutil/clitest"
	"weensydb/internal/testutil/dbtest"
)

// TestWorkerLoopOfTheHelp uses bash, which leaves a loop after Ctrl-C only if its command has died by the signal.
func TestWorkerLoopOfTheHelp(t *testing.T) {
	testutil.NeedTools(t, "bash")
	clitest.NeedShell(t)
	loop := regexp.MustCompile(`(?m)^ +while .*weensydb take orders .*\./ship\.sh.*done$`).FindString(clitest.Succeed(t, "", "take", "--help"))
	if loop == "" {
		t.Fatal("the help shows no loop")
	}
	dir, server := t.TempDir(), testutil.ReserveAddr(t)
	check(t, os.Symlink(os.Getenv("weensydb"), filepath.Join(dir, "weensydb")))
	job := "#!/bin/sh\njob=$(cat); echo \"ran $job\" >&2; [ $job != bad ]\n"
	check(t, os.WriteFile(filepath.Join(dir, "ship.sh"), []byte(job), 0o700))
	t.Setenv("PATH", dir+":"+os.Getenv("PATH"))
	t.Setenv("WEENSYDB_SERVER", server)
	cmd := exec.Command("bash", "-c", `cd "$0"; sleep() { echo paused >&2; command sleep "$@"; };`+loop, dir)
	cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true}
	caught := make(chan os.Signal, 1)
	signal.Notify(caught, os.Interrupt) // otherwise the shell might inherit the signal as ignored
	worker := clitest.StartAs(t, cmd)
	signal.Stop(caught)
	t.Cleanup(func() { syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL) })

	worker.Expect("no server at")
	worker.Expect("^paused$")
	config := clitest.Small(t.TempDir())
	config.Weensy, config.Memcache, config.Now = nil, []string{server}, nil
	dbtest.Open(t, config)
	clitest.Succeed(t, "send orders first\nsend orders bad\nsend orders last", "txn")
	for _, line := range []string{"ran first", "ran bad", "paused", "ran last"} {
		worker.Expect("^" + line + "$")
	}
	testutil.Eventually(t, "the worker waits, and the failed job is delayed", func() bool {
		return strings.HasPrefix(clitest.Succeed(t, "", "mailboxes", "--long"), "orders 1 0 3 1 1 ")
	})
	check(t, syscall.Kill(-cmd.Process.Pid, syscall.SIGINT))
	worker.Exit()
	if status := cmd.ProcessState.Sys().(syscall.WaitStatus); status.Signal() != syscall.SIGINT {
		t.Errorf("the loop has ended with %v", cmd.ProcessState)
	}
}
