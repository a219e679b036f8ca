package cli

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"weensydb"
	"weensydb/internal/testutil"
	"weensydb/internal/testutil/clitest"
	"weensydb/internal/testutil/dbtest"
)

func TestWatch(t *testing.T) {
	weensy, memcache := clitest.Open(t)
	t.Setenv("WEENSYDB_SERVER", weensy)
	testutil.Talk(t, testutil.Dial(t, memcache),
		"set a1 7 2000000000 3\r\n\x1b\n\xff\r\nset b 0 0 0\r\n\r\nbegin\r\ndelete a1\r\nms YRs= 1 b\r\nx\r\ncommit\r\nflush_all\r\nset a2 0 0 1\r\ny\r\n",
		"STORED\r\nSTORED\r\nOK\r\nQUEUED\r\nQUEUED\r\nDELETED\r\nHD\r\nCOMMITTED #3\r\nOK\r\nSTORED\r\n")
	cache := dbtest.Open(t, weensydb.Config{Cache: true, Memcache: []string{"127.0.0.1:0"}})
	clitest.Play(t, []clitest.ChildStep{
		{Args: "watch a --after 0 --count 3",
			Stdout: `1 PUT a1 "\\x1b\\n\\xff"\n3 DELETE a1\n3 PUT "a\\x1b" "x"\n4 FLUSH\n`},
		{Args: "watch --after 0 --count 4 --json", Stdout: `\Q` +
			`{"position":1,"changes":[{"kind":"put","key":"a1","value_base64":"Gwr/","flags":7,"expiry":"2033-05-18T03:33:20Z","cas":1}]}` + "\n" +
			`{"position":2,"changes":[{"kind":"put","key":"b","value":"","flags":0,"cas":2}]}` + "\n" +
			`{"position":3,"changes":[{"kind":"delete","key":"a1"},{"kind":"put","key_base64":"YRs=","value":"x","flags":0,"cas":3}]}` + "\n" +
			`{"position":4,"changes":[{"kind":"flush"}]}` + "\n" + `\E`},
		{Args: "watch a --key --after 0 --count 1", Stdout: `4 FLUSH\n`},
		{Args: "watch a --list --count 0 --progress", Stdout: `- PUT a2 "y"\n5 PROGRESS\n`},
		{Args: "watch a2 --key --list --count 0 --json", Stdout: `\{"changes":.*"key":"a2".*\n`},
		{Args: "watch a --key --list --count 0"},
		{Args: "watch --after 6", Code: 1, Stderr: "position 6 is not in the server's log"},
		{Args: "watch --server " + cache.MemcacheAddr(), Code: 1, Stderr: "--cache"},
		{Args: "watch --after 1 --identity 0123456789abcdef", Code: 1, Stderr: "not 0123456789abcdef"},
		{Args: "watch --after 1 --identity 7", Code: 2, Stderr: "hexadecimal"},
		{Args: "get a2 --server " + weensy + "," + memcache, Stdout: `y\n?`},
		{Args: "watch --key", Code: 2, Stderr: "needs a key"},
		{Args: "watch --list --after 1", Code: 2, Stderr: "cannot be combined"},
	})
	testutil.Eventually(t, "two databases are refused", func() bool { // after a pause, one may not have answered in time
		o := clitest.Invoke(t, "", "get", "a2", "--server", memcache+","+cache.MemcacheAddr())
		return o.Code == 2 && strings.Contains(o.Stderr, "not those of one cluster")
	})
	if o := clitest.Invoke(t, "watch a2 --key --list --count 0\nget a2\n", "cli"); o.Code != 0 || o.Stdout != "- PUT a2 \"y\"\ny\n" {
		t.Errorf("at the prompt: %+v", o)
	}
}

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
	watcher.Expect(`^\d+ PUT k "before"$`)

	server.Signal(os.Kill)
	server.Exit()
	serve()
	clitest.Invoke(t, "", "set", "k", "after", "--server", addr)
	if line := watcher.Expect(`^\d+ PUT (.*)`); line != `k "after"` {
		t.Errorf("after the restart: %s", line)
	}
	watcher.Signal(os.Interrupt)
	watcher.Expect(`to continue, use --after \d+$`)
	wantCleanExit(t, watcher)
}
