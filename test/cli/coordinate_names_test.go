package cli

import (
	"os"
	"os/exec"
	"syscall"
	"testing"
	"time"

	"weensydb"
	"weensydb/internal/testutil/clitest"
	"weensydb/internal/testutil/dbtest"
	"weensydb/naming"
)

func TestRegisterAndResolve(t *testing.T) {
	clitest.NeedShell(t)
	weensy, memcache := clitest.Open(t)
	cache := dbtest.Open(t, weensydb.Config{Cache: true, Memcache: []string{"127.0.0.1:0"}})
	t.Setenv("WEENSYDB_SERVER", memcache)
	clitest.Play(t, []clitest.ChildStep{
		{Args: "register web a:1 --load 5 --ttl 1h", Script: `$weensydb register web b:1 -- $weensydb resolve web`, Stdout: `b:1 0 \S+s\na:1 5 (1h|59m)\S+\n`},
		{Args: "register web a:1 --server " + weensy, Script: `$weensydb resolve web --json`, Stdout: `\[\n\{"address":"a:1","load":0,"ttl_ms":\d+\}\n\]\n`},
		{Args: "register web a:1", Script: "exit 7", Code: 7},
		{Args: "register web a:1 -- /no/such/program", Code: 2, Stderr: "/no/such/program"},
		{Args: "resolve web", Code: 1, Stderr: "web: no endpoint is registered"},
		{Args: "resolve web --json", Code: 1, Stdout: `\[\]\n`},
		{Args: "register web a:1", Code: 2, Stderr: "register NAME ADDR -- COMMAND"},
		{Args: "register web :80", Script: "echo never", Code: 2, Stderr: "invalid address"},
		{Args: "register web a:1 --ttl 1ms", Script: "echo never", Code: 2, Stderr: "invalid TTL"},
		{Args: "register web a:1 --load=-1", Script: "echo never", Code: 2, Stderr: "--load"},
		{Args: "resolve a/b --watch", Code: 2, Stderr: "invalid service name"},
		{Args: "register web a:1 --server " + cache.MemcacheAddr(), Script: "echo never", Code: 1, Stderr: "--cache"},
		{Args: "resolve web --watch --server " + cache.MemcacheAddr(), Code: 1, Stderr: "--cache"},
	})
}

func TestResolveWatch(t *testing.T) {
	clitest.NeedShell(t)
	db, memcache := clitest.OpenIn(t, t.TempDir())
	t.Setenv("WEENSYDB_SERVER", memcache)
	r, err := naming.Register(t.Context(), db, "web", naming.Endpoint{Addr: "a:1", TTL: time.Hour})
	if err != nil {
		t.Fatal(err)
	}
	watch := func(args string) *clitest.Child {
		return clitest.StartAs(t, exec.Command("sh", "-c", `exec "$weensydb" resolve web --watch `+args+" >&2"))
	}
	watcher := watch("")
	watcher.Expect("^added a:1 0$")
	watch("--json").Expect(`^\[\{"address":"a:1","load":0,"ttl_ms":\d+\}\]$`)
	r.SetLoad(2)
	watcher.Expect("^changed a:1 2$")

	// A terminated process deregisters; the lease of a killed one expires.
	for signal, ttl := range map[os.Signal]string{syscall.SIGTERM: "1h", syscall.SIGKILL: "300ms"} {
		addr := "lease-" + ttl + ":1"
		server := clitest.Start(t, "register", "web", addr, "--ttl", ttl, "--", "sh", "-c", "echo started >&2; exec sleep 1000")
		server.Expect("started")
		watcher.Expect("^added " + addr + " 0$")
		server.Signal(signal)
		watcher.Expect("^removed " + addr + "$")
		server.Exit()
	}
}
