package cli

import (
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"weensydb/internal/cli/exit"
	"weensydb/internal/testutil"
	"weensydb/internal/testutil/clitest"
)

func TestWatchOutlivesItsServer(t *testing.T) {
	needSignals(t)
	dir := testutil.SocketDir(t)
	addr := "unix:" + filepath.Join(dir, "s")
	serve := func() *clitest.Child {
		c := clitest.Start(t, "serve", "--weensy=", "--memcache="+addr, "--memory=32Mi", "--dir="+filepath.Join(dir, "db"))
		c.Expect(`^  stop `)
		return c
	}
	server := serve()
	cmd := exec.Command("sh", "-c", `exec "$0" watch k --progress --server "$1" >&2`, os.Args[0], addr)
	watcher := clitest.StartAs(t, cmd)
	watcher.Expect(`^0 PROGRESS$`)
	clitest.Invoke(t, "", "set", "k", "before", "--server", addr)
	watcher.Expect(`^1 PUT k "before"$`)

	server.Signal(os.Kill)
	server.Exit()
	serve()
	clitest.Invoke(t, "", "set", "k", "after", "--server", addr)
	if line := watcher.Expect(`^\d+ PUT (.*)`); line != `k "after"` {
		t.Errorf("after the restart: %s", line)
	}
	watcher.Signal(os.Interrupt)
	watcher.Expect(`to continue, use --after \d+$`)
	if code, output := watcher.Exit(); code != exit.CodeOK {
		t.Errorf("exit code %d:\n%s", code, output)
	}
}
