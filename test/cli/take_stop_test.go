//go:build integration && unix

package cli

import (
	"bufio"
	"io"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"weensydb/internal/testutil"
	"weensydb/internal/testutil/clitest"
)

// wantAttemptsLeft finishes the next job of "box", which must be ready.
func wantAttemptsLeft(t *testing.T, limit, deliveryAndLeft string) {
	t.Helper()
	clitest.Play(t, []clitest.ChildStep{{
		Args:   "take box --wait 0 --max-attempts " + limit,
		Script: "echo $WEENSYDB_ATTEMPT $WEENSYDB_ATTEMPTS_LEFT", Stdout: deliveryAndLeft + "\n",
	}})
}

func TestDeploymentsBuryNothing(t *testing.T) {
	clitest.NeedShell(t)
	_, server := clitest.Open(t)
	t.Setenv("WEENSYDB_SERVER", server)
	for limit, want := range map[string]string{"1": "5 0", "3": "5 2"} {
		clitest.Succeed(t, "", "send", "box", "job")
		for _, flag := range []string{"--renew", "--backoff=1h", "--manual-ack"} {
			terminated(t, 143, "take", "box", "--wait=0", "--lease=1h", "--max-attempts", limit, flag)
		}
		const quits = `trap 'exit 0' TERM; kill $PPID; while :; do sleep 0.01; done` // without an ack
		clitest.Start(t, "take", "box", "--lease=1h", "--max-attempts", limit, "--manual-ack", "--", "sh", "-c", quits).Exit()
		wantAttemptsLeft(t, limit, want)
	}
	wantBodies(t, server, "box:dead")
}

func TestBackoffCountsAttempts(t *testing.T) {
	clitest.NeedShell(t)
	_, server := clitest.Open(t)
	t.Setenv("WEENSYDB_SERVER", server)
	clitest.Succeed(t, "", "send", "box", "job")
	terminated(t, 1, "take", "box")
	clitest.Play(t, []clitest.ChildStep{
		{Args: "take box --wait 0 --backoff 20m", Script: "echo ${WEENSYDB_ATTEMPTS_LEFT-none}; false", Code: 1, Stdout: "none\n"},
		{Args: "peek box", Stdout: `\d+ delayed 2 (1\dm|20m)\S+ "job"\n`},
	})
}

func TestFaultsOfTheJobUseAnAttempt(t *testing.T) {
	clitest.NeedShell(t)
	_, server := clitest.Open(t)
	t.Setenv("WEENSYDB_SERVER", server)
	for _, script := range []string{"exit 127", "kill $$", "trap 'kill -KILL $$' TERM; kill $PPID; while :; do sleep 0.01; done"} {
		clitest.Succeed(t, "", "send", "box", script)
		clitest.Start(t, "take", "box", "--max-attempts=2", "--backoff=1ms", "--", "sh", "-c", script).Exit()
		testutil.Eventually(t, "the job is ready", func() bool { return peekAll(t, server, "box")[0].State == "ready" })
		wantAttemptsLeft(t, "2", "2 0")
	}
}

// The signal is pending when the message arrives, because the worker is suspended.
func TestSignalArrivesWithTheMessage(t *testing.T) {
	clitest.NeedShell(t)
	_, server := clitest.Open(t)
	t.Setenv("WEENSYDB_SERVER", server)
	worker := clitest.Start(t, "take", "box", "--lease=1h", "--", "sleep", "1000")
	awaitWaiter(t)
	worker.Signal(syscall.SIGSTOP)
	clitest.Succeed(t, "", "send", "box", "job")
	worker.Signal(syscall.SIGTERM)
	worker.Signal(syscall.SIGCONT)
	worker.Exit()
	wantAttemptsLeft(t, "1", `\d 0`)
}

// loseReplies starts a worker and sends it a job. The replies that carry the job are lost until endOutage is called.
func loseReplies(t *testing.T, timeout string) (worker *clitest.Child, endOutage func()) {
	clitest.NeedShell(t)
	_, server := clitest.Open(t)
	t.Setenv("WEENSYDB_SERVER", server)
	var outage, lost atomic.Bool
	outage.Store(true)
	relay := testutil.Serve(t, func(near net.Conn) {
		far, err := net.Dial("tcp", server)
		if err != nil {
			return
		}
		go func() {
			io.Copy(far, near)
			far.Close()
		}()
		for replies := bufio.NewScanner(far); replies.Scan(); {
			if strings.HasPrefix(replies.Text(), "MESSAGE") && outage.Load() {
				lost.Store(true)
				return
			}
			io.WriteString(near, replies.Text()+"\r\n")
		}
	})
	worker = clitest.Start(t, "take", "box", "--server", relay, "--timeout", timeout, "--lease=1h", "--max-attempts=1", "--", "true")
	awaitWaiter(t)
	clitest.Succeed(t, "", "send", "box", "job")
	testutil.Eventually(t, "a reply is lost", lost.Load)
	return worker, func() { outage.Store(false) }
}

func TestSignalDuringLostReplies(t *testing.T) {
	worker, endOutage := loseReplies(t, "1m")
	worker.Signal(syscall.SIGTERM)
	worker.Expect("trying again")
	endOutage()
	worker.Exit()
	wantAttemptsLeft(t, "1", "2 0")
}

func TestJobRunsAfterLongLossOfReplies(t *testing.T) {
	worker, endOutage := loseReplies(t, "2s")
	worker.Expect("trying again")
	time.Sleep(3 * time.Second) // longer than the timeout
	endOutage()
	if code, stderr := worker.Exit(); code != 0 {
		t.Errorf("exit code %d: %s", code, stderr)
	}
	clitest.Play(t, []clitest.ChildStep{{Args: "mailboxes"}})
}

func awaitWaiter(t *testing.T) {
	t.Helper()
	testutil.Eventually(t, "the worker waits", func() bool { return clitest.Succeed(t, "", "mailboxes") == "box 0 0 0 1\n" })
}

func TestUnstartableCommandKeepsTheAttempt(t *testing.T) {
	clitest.NeedShell(t)
	_, server := clitest.Open(t)
	t.Setenv("WEENSYDB_SERVER", server)
	path := filepath.Join(t.TempDir(), "job")
	deploy := func(text string, mode os.FileMode) {
		check(t, os.WriteFile(path, []byte(text), 0o600))
		check(t, os.Chmod(path, mode))
	}
	take := "take box --wait 0 --max-attempts 1 -- " + path
	clitest.Succeed(t, "", "send", "box", "job")
	for text, cause := range map[string]string{
		"#!/bin/sh\r\ncat\r\n":                 "CRLF",
		"#!/bin/sh -e\r\ncat\r\n":              "CRLF",
		"#!/usr/bin/env sh\r\ncat\r\n":         "CRLF",
		"#!/no/such/shell\n":                   `interpreter "/no/such/shell"`,
		"#! /usr/bin/env no-such-shell \n":     `interpreter "no-such-shell"`,
		"#!/usr/bin/env -S no-such-shell -e\n": `interpreter "no-such-shell"`,
		"cat\n":                                "needs a #! line", // only this one takes the message
	} {
		deploy(text, 0o700)
		clitest.Play(t, []clitest.ChildStep{{Args: take, Code: 2, Stderr: cause}})
	}
	deploy("#!/bin/sh\n", 0o600)
	clitest.Play(t, []clitest.ChildStep{{Args: take, Code: 2, Stderr: "permission denied"}})
	wantAttemptsLeft(t, "1", "2 0")

	deploy("#!/usr/bin/env sh\n", 0o700)
	worker := clitest.Start(t, "take", "box", "--", path)
	awaitWaiter(t)
	deploy("#!/usr/bin/env sh\r\n", 0o700)
	clitest.Succeed(t, "", "send", "box", "job")
	if code, stderr := worker.Exit(); code != 2 || !strings.Contains(stderr, "CRLF") {
		t.Errorf("exit code %d: %s", code, stderr)
	}
	wantAttemptsLeft(t, "1", "2 0")
}

func TestUnusualScriptsStart(t *testing.T) {
	clitest.NeedShell(t)
	_, server := clitest.Open(t)
	for _, line := range []string{"#! /bin/sh -e ", "#!/usr/bin/env\tsh", "#!/usr/bin/env -S A=b sh -e", "#!/bin/echo -n\r"} {
		path := filepath.Join(t.TempDir(), "job")
		check(t, os.WriteFile(path, []byte(line+"\ntrue\n"), 0o700))
		if exec.Command(path).Run() != nil {
			continue // this system's env has no -S
		}
		clitest.Succeed(t, "", "send", "box", "job", "--server", server)
		clitest.Succeed(t, "", "take", "box", "--server", server, "--", path)
	}
}
