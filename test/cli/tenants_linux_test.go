//go:build integration

package cli

import (
	"encoding/json"
	"errors"
	"path/filepath"
	"strings"
	"testing"

	"weensydb/client"
	"weensydb/internal/cli/exit"
	"weensydb/internal/testutil"
	"weensydb/internal/testutil/authtest"
	"weensydb/internal/testutil/clitest"
	"weensydb/internal/testutil/clustertest"
)

func TestStatsOnEachNode(t *testing.T) {
	c := clustertest.StartCalm(t, 3, nil)
	follower := c.Follower()
	hot := follower.Config.Memcache[0]
	conn := testutil.Dial(t, hot)
	for range 5 {
		testutil.Talk(t, conn, strings.Repeat("get front-page\r\n", 1000), strings.Repeat("END\r\n", 1000))
	}
	conn.Close()
	t.Setenv("WEENSYDB_SERVER", c.MemcacheAddrs())
	const heading = `# \S+ \(node \d\)\n`
	old := clitest.Script(t, "VERSION 1.6.45-weensydb-0.4.0\r\n", "OK\r\nERROR\r\n")
	clitest.Play(t, []clitest.ChildStep{
		{Args: "stats hotkeys", Stdout: `window_seconds [^#]*`, Stderr: "this covers only 127.0.0.1:"},
		{Args: "stats users --server " + hot, Stderr: "this covers only " + hot},
		{Args: "stats hotkeys --each", Stdout: `(?s:.*)# ` + hot + ` [^#]*1:key front-page\n(?s:.*)`},
		{Args: "stats detail off --each", Stdout: `(` + heading + `OK\n){3}`},
		{Args: "stats users --each --server " + hot + "," + follower.Config.Weensy[0], Stdout: heading + heading,
			Stderr: "only 1 of the cluster's 3 nodes: list them all"},
		{Args: "stats users --server " + old, Code: exit.CodeRefused, Stderr: "upgrade the server"},
	})

	follower.Stop()
	o := clitest.Invoke(t, "", "stats", "hotkeys", "--each", "--json")
	var reports []struct {
		Server, Error string
		Node          int
		Stats         map[string]int
	}
	check(t, json.Unmarshal([]byte(o.Stdout), &reports))
	if o.Code != exit.CodeUnreachable || len(reports) != 3 || !strings.Contains(o.Stderr, hot) {
		t.Errorf("with a stopped node: %+v", o)
	}
	for _, r := range reports {
		answered := r.Node > 0 && r.Stats["sample_interval"] > 0
		if stopped := r.Server == hot; answered == stopped || (r.Error != "") != stopped {
			t.Errorf("%s is stopped, and the report is %+v", hot, r)
		}
	}
}

func TestMemcachedAuditsWithoutVerbose(t *testing.T) {
	t.Parallel()
	users := authtest.File(t, "carol secret read,write", "oscar secret admin")
	c := asMemcached(t, "-l", "127.0.0.1", "-p", "-1", "-Y", users)
	addr := c.Expect(`^  memcache +(\S+)$`)
	clitest.Ask(t, addr, "auth carol secret", "delete_prefix cart:", "auth oscar secret", "flush_all")
	c.Expect(`action=delete_prefix .*user=carol`)
	c.Expect(`action=flush_all .*user=oscar`)
}

func serveWithGuards(t *testing.T, flags ...string) (c *clitest.Child, addr string) {
	addr = testutil.ReserveAddr(t)
	args := []string{"serve", "--dir", t.TempDir(), "--memory=32M", "--weensy=", "--http=", "--memcache", addr}
	return clitest.Start(t, append(args, flags...)...), addr
}

func TestRestorePrefixWithFlushDisabled(t *testing.T) {
	c, addr := serveWithGuards(t, "--disable-flush")
	c.Expect(`^  memcache `)
	t.Setenv("WEENSYDB_SERVER", addr)
	backup := filepath.Join(t.TempDir(), "backup")
	for _, line := range []string{
		"set a:1 old", "backup " + backup, "set a:1 new", "set a:2 new", "set b:1 new",
		"delete --prefix a:", "import --prefix a: " + backup,
	} {
		clitest.Succeed(t, "", strings.Fields(line)...)
	}
	testutil.Talk(t, testutil.Dial(t, addr), "flush_all\r\nmg a:1 v\r\nmg a:2\r\nmg b:1\r\n",
		"CLIENT_ERROR flush_all not allowed\r\nVA 3\r\nold\r\nEN\r\nHD\r\n")
}

func TestUserLimitMessages(t *testing.T) {
	users := "--auth-file=" + authtest.File(t, "app secret read")
	c, _ := serveWithGuards(t, "--max-conns-per-user=1")
	c.Expect(`WARN.*--max-conns-per-user has no effect`)
	c, _ = serveWithGuards(t, "--max-conns-per-user=5", "--max-conns=5", users)
	c.Expect(`WARN.*is not below --max-conns`)

	c, addr := serveWithGuards(t, "--max-conns-per-user=1", users)
	c.Expect(`^  memcache `)
	testutil.Talk(t, testutil.Dial(t, addr), "auth app secret\r\n", "OK\r\n")
	const want = "too many connections for this user"
	t.Setenv("WEENSYDB_PASSWORD", "secret")
	clitest.Play(t, []clitest.ChildStep{{Args: "get k --user app --server " + addr, Code: exit.CodeRefused, Stderr: want}})
	c.Expect(`WARN.*refused by --max-conns-per-user.*user=app`)
	_, err := client.Open(client.Config{Addr: addr, User: "app", Password: "secret"})
	if err == nil || errors.Is(err, client.ErrAuth) || !strings.Contains(err.Error(), want) {
		t.Errorf("the Go client reports %v", err)
	}
}
