//go:build integration

package cli

import (
	"context"
	"io"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"syscall"
	"testing"

	"weensydb/internal/cli/exit"
	"weensydb/internal/testutil"
	"weensydb/internal/testutil/clitest"
	"weensydb/internal/testutil/pty"
)

// startOnSocket starts a server whose output goes to out, and connects to it.
func startOnSocket(t *testing.T, out *os.File) (*exec.Cmd, net.Conn) {
	socket := filepath.Join(testutil.SocketDir(t), "s")
	ctx, cancel := context.WithTimeout(t.Context(), testutil.Timeout)
	t.Cleanup(cancel)
	cmd := exec.CommandContext(ctx, os.Args[0], "serve", "--cache", "--memory=16Mi", "--weensy=", "--memcache=unix:"+socket)
	cmd.Env, cmd.Stdout, cmd.Stderr = append(os.Environ(), clitest.AsProgram+"=yes"), out, out
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	testutil.Eventually(t, "the server answers", func() bool { return clitest.Invoke(t, "", "ping", "--server", "unix:"+socket).Code == exit.CodeOK })
	return cmd, testutil.Dial(t, "unix:"+socket)
}

func TestServeSurvivesSignalsAndLogFailures(t *testing.T) {
	t.Parallel()
	for _, state := range []string{"closed", "stalled", "full"} {
		t.Run(state, func(t *testing.T) {
			r, w := testutil.Pipe(t)
			switch state {
			case "closed":
				r.Close()
			case "stalled":
				size, _, _ := syscall.Syscall(syscall.SYS_FCNTL, w.Fd(), syscall.F_GETPIPE_SZ, 0)
				w.Write(make([]byte, size))
			case "full":
				var err error
				w, err = os.OpenFile("/dev/full", os.O_WRONLY, 0)
				check(t, err)
				defer w.Close()
			}
			cmd, conn := startOnSocket(t, w)
			for _, sig := range []os.Signal{syscall.SIGHUP, syscall.SIGUSR1, syscall.SIGUSR2, syscall.SIGPIPE, syscall.SIGTTOU, syscall.SIGWINCH, syscall.SIGXFSZ} {
				cmd.Process.Signal(sig)
				testutil.Talk(t, conn, "mn\r\n", "MN\r\n")
			}
			cmd.Process.Signal(syscall.SIGTERM)
			if err := cmd.Wait(); err != nil {
				t.Errorf("stopping: %v", err)
			}
		})
	}
}

func TestServeSurvivesItsTerminal(t *testing.T) {
	clitest.NeedShell(t)
	shell := exec.Command("sh", "-mc", `stty tostop; trap '' HUP; $weensydb serve --cache --weensy= --memcache=127.0.0.1:0 & wait $!`)
	term := pty.Start(t, shell)
	addr := term.Expect(`memcache +(\S+)\s`)
	pid, _ := strconv.Atoi(term.Expect(`process (\d+);`))
	server, _ := os.FindProcess(pid)
	defer server.Kill()
	term.Close()
	conn := testutil.Dial(t, addr)
	testutil.Talk(t, conn, "mn\r\n", "MN\r\n")
	server.Signal(syscall.SIGTERM)
	if _, err := io.ReadAll(conn); err != nil {
		t.Errorf("stopping: %v", err)
	}
}

func TestLockCoversProcessGroup(t *testing.T) {
	clitest.NeedShell(t)
	_, memcache := clitest.Open(t)
	t.Setenv("WEENSYDB_SERVER", memcache)
	c := clitest.Start(t, "lock", "a", "--", "sh", "-c", `(while kill -0 $$; do sleep 0.01; done; $weensydb locks >&2) & kill $$`)
	c.Expect(`^a \d+ `)
	if c.Exit(); c.Cmd.ProcessState.String() != "signal: terminated" {
		t.Errorf("lock ended with %v, unlike its command", c.Cmd.ProcessState)
	}
	clitest.Play(t, []clitest.ChildStep{{Args: "locks"}})
}

func TestValuesOnATerminal(t *testing.T) {
	clitest.NeedShell(t)
	_, memcache := clitest.Open(t)
	t.Setenv("WEENSYDB_SERVER", memcache)
	clitest.Invoke(t, "é\x1b[2J", "set", "k")
	clitest.Invoke(t, "é\x1b[2J", "send", "box")
	pty.Start(t, exec.Command("sh", "-c", `$weensydb get k; $weensydb recv box; echo get k | $weensydb txn; read end`)).Expect(`(é\\x1b\[2J\r\n){3}`)
}
