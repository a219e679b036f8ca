package main

import (
	"context"
	"io"
	"log/slog"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"syscall"
	"testing"

	"weensydb"

	"weensydb/internal/testutil/pty"
)

// startOnSocket starts a server whose output goes to out, and connects to it.
func startOnSocket(t *testing.T, out *os.File) (*exec.Cmd, net.Conn) {
	socket := filepath.Join(shortDir(t), "s")
	ctx, cancel := context.WithTimeout(t.Context(), patience)
	t.Cleanup(cancel)
	cmd := exec.CommandContext(ctx, os.Args[0], "serve", "--cache", "--memory=16Mi", "--weensy=", "--memcache=unix:"+socket)
	cmd.Env, cmd.Stdout, cmd.Stderr = append(os.Environ(), asProgram+"=yes"), out, out
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	await(t, func() bool { return invoke(t, "", "ping", "--server", "unix:"+socket).code == exitOK })
	return cmd, connectTo(t, "unix:"+socket)
}

func TestServeSurvivesSignalsAndLogFailures(t *testing.T) {
	for _, state := range []string{"closed", "stalled", "full"} {
		t.Run(state, func(t *testing.T) {
			r, w, err := os.Pipe()
			if err != nil {
				t.Fatal(err)
			}
			defer r.Close()
			defer w.Close()
			switch state {
			case "closed":
				r.Close()
			case "stalled":
				size, _, _ := syscall.Syscall(syscall.SYS_FCNTL, w.Fd(), syscall.F_GETPIPE_SZ, 0)
				w.Write(make([]byte, size))
			case "full":
				if w, err = os.OpenFile("/dev/full", os.O_WRONLY, 0); err != nil {
					t.Fatal(err)
				}
				defer w.Close()
			}
			cmd, conn := startOnSocket(t, w)
			for _, sig := range []os.Signal{syscall.SIGHUP, syscall.SIGUSR1, syscall.SIGUSR2, syscall.SIGPIPE, syscall.SIGTTOU, syscall.SIGWINCH, syscall.SIGXFSZ} {
				cmd.Process.Signal(sig)
				talk(t, conn, "mn\r\n", "MN\r\n")
			}
			cmd.Process.Signal(syscall.SIGTERM)
			if err := cmd.Wait(); err != nil {
				t.Errorf("stopping: %v", err)
			}
		})
	}
}

func TestServeSurvivesItsTerminal(t *testing.T) {
	needShell(t)
	shell := exec.Command("sh", "-mc", `stty tostop; trap '' HUP; $weensydb serve --cache --weensy= --memcache=127.0.0.1:0 & wait $!`)
	term := pty.Start(t, shell)
	addr := term.Expect(`memcache +(\S+)\s`)
	pid, _ := strconv.Atoi(term.Expect(`process (\d+);`))
	server, _ := os.FindProcess(pid)
	defer server.Kill()
	term.Close()
	conn := connect(t, addr)
	talk(t, conn, "mn\r\n", "MN\r\n")
	server.Signal(syscall.SIGTERM)
	if _, err := io.ReadAll(conn); err != nil {
		t.Errorf("stopping: %v", err)
	}
}

func TestLockCoversProcessGroup(t *testing.T) {
	needShell(t)
	_, memcache := open(t)
	t.Setenv("WEENSYDB_SERVER", memcache)
	c := start(t, "lock", "a", "--", "sh", "-c", `(while kill -0 $$; do sleep 0.01; done; $weensydb locks >&2) & kill $$`)
	c.expect(`^a \d+ `)
	if c.exit(); c.cmd.ProcessState.String() != "signal: terminated" {
		t.Errorf("lock ended with %v, unlike its command", c.cmd.ProcessState)
	}
	play(t, []childStep{{args: "locks"}})
}

func TestValuesOnATerminal(t *testing.T) {
	needShell(t)
	_, memcache := open(t)
	t.Setenv("WEENSYDB_SERVER", memcache)
	invoke(t, "é\x1b[2J", "set", "k")
	invoke(t, "é\x1b[2J", "send", "box")
	pty.Start(t, exec.Command("sh", "-c", `$weensydb get k; $weensydb recv box; echo get k | $weensydb txn; read end`)).Expect(`(é\\x1b\[2J\r\n){3}`)
}

func TestServeDuplicateSignal(t *testing.T) {
	db, err := weensydb.Open(small(t.TempDir()))
	if err != nil {
		t.Fatal(err)
	}
	signals := make(chan os.Signal, 2)
	signals <- syscall.SIGTERM
	signals <- syscall.SIGTERM
	if err := wait(db, signals, slog.New(slog.DiscardHandler), &options{}); err != nil {
		t.Error(err)
	}
}
