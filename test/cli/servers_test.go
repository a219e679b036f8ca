package cli

import (
	"strings"
	"testing"

	"weensydb/internal/cli/remote"
	"weensydb/internal/testutil"
	"weensydb/internal/testutil/clitest"
)

func TestAgainstMemcached(t *testing.T) {
	t.Setenv("WEENSYDB_SERVER", clitest.Memcached(t))
	steps := []clitest.ChildStep{
		{Args: "set a 1 --ttl 60d", Stdout: `STORED\n`},
		{Args: "ttl a", Stdout: `518[34]\d{3}\n`},
		{Args: "add b 20", Stdout: `STORED\n`},
		{Args: "ttl b", Stdout: `never\n`},
		{Args: "ttl c", Code: 1, Stderr: "NOT_FOUND"},
		{Args: "touch b 1h", Stdout: `TOUCHED\n`},
		{Args: "decr b", Stdout: `19\n`},
		{Args: "incr b", Stdout: `20\n`},
		{Args: "cas a 1 2", Stdout: `STORED\n`},
		{Args: "stats --json", Stdout: `(?s){\n.*"curr_items":2,.*}\n`},
		{Args: "version", Stdout: `client .*\nserver \d.*\n`},
	}
	for _, args := range []string{"exch a b", "txn", "prepared", "commit t", "locks", "lock l -- true", "elect l -- true", "send box flush_all", "recv box", "take box -- true", "peek box", "move box other", "import --messages", "snapshot", "export"} {
		steps = append(steps, clitest.ChildStep{Args: args, Code: 1, Stderr: " is memcached "})
	}
	clitest.Play(t, append(steps, clitest.ChildStep{Args: "get a b", Stdout: `a "2"\nb "20"\n`}))
}

func TestAgainstServerWithoutProtocol(t *testing.T) {
	weensy, memcache := clitest.Open(t)
	weensy = clitest.WithoutProtocol(t, weensy)
	t.Setenv("WEENSYDB_SERVER", weensy)
	steps := []clitest.ChildStep{
		{Args: "set a 1", Stdout: `STORED #1\n`},
		{Args: "get a a", Stdout: `(a "1"\n){2}`},
		{Args: "lock l -- true", Code: 2, Stderr: "speaks only the WeensyDB dialect: upgrade the server"},
		{Args: "cas a 1 3 --server " + memcache, Stdout: `STORED\n`},
		{Args: "ttl a --server " + memcache, Stdout: `never\n`},
	}
	for _, args := range []string{"set a 9 --ttl 1h", "add b 1", "touch a 1h", "ttl a", "incr a", "decr a", "keys", "stats", "import"} {
		steps = append(steps, clitest.ChildStep{Args: args, Code: 2, Stderr: "needs the memcache listener"})
	}
	clitest.Play(t, steps)
	// A command that is unavailable does not abort the transaction.
	o := clitest.Invoke(t, "begin\nincr a\nget a\ncommit", "cli")
	if o.Code != 2 || !strings.HasPrefix(o.Stdout, "OK\nQUEUED\n3\nCOMMITTED") || !strings.Contains(o.Stderr, "incr needs the memcache listener") {
		t.Errorf("%+v", o)
	}
}

// setDefaults replaces the default addresses until the test ends.
func setDefaults(t *testing.T, weensy, memcache string) {
	oldWeensy, oldMemcache := remote.DefaultWeensy, remote.DefaultMemcache
	remote.DefaultWeensy, remote.DefaultMemcache = weensy, memcache
	t.Cleanup(func() { remote.DefaultWeensy, remote.DefaultMemcache = oldWeensy, oldMemcache })
}

func TestDefaultAddresses(t *testing.T) {
	clitest.NeedShell(t)
	weensy, memcache := clitest.Open(t)
	unused := testutil.ReserveAddr(t)
	t.Run("only the memcache listener", func(t *testing.T) {
		setDefaults(t, unused, memcache)
		clitest.Play(t, []clitest.ChildStep{
			{Args: "set a 1", Stdout: `STORED\n`, Stderr: "using " + memcache},
			{Args: "get a --server " + unused, Code: 3, Stderr: "no server at " + unused},
		})
		o := clitest.Invoke(t, "begin\nincr a\ncas a 2 1\ncommit", "cli")
		if o.Code != 0 || strings.Count(o.Stderr, "\n") != 1 {
			t.Errorf("want one notice: %+v", o)
		}
	})
	t.Run("only the dialect listener", func(t *testing.T) {
		setDefaults(t, weensy, unused)
		clitest.Play(t, []clitest.ChildStep{
			{Args: "keys", Stdout: `a\n`},
			{Args: "lock l -- true"},
		})
	})
	t.Run("no server", func(t *testing.T) {
		setDefaults(t, unused, testutil.ReserveAddr(t))
		clitest.Play(t, []clitest.ChildStep{{Args: "get a", Code: 3, Stderr: "no server at " + unused}})
	})
	t.Run("a server that rejects the connection", func(t *testing.T) {
		setDefaults(t, clitest.Script(t, "ERROR Too many open connections\r\n"), memcache)
		clitest.Play(t, []clitest.ChildStep{{Args: "set a 2", Code: 1, Stderr: "Too many open connections"}})
	})
	t.Run("only memcached", func(t *testing.T) {
		setDefaults(t, unused, clitest.Memcached(t))
		clitest.Play(t, []clitest.ChildStep{
			{Args: "set a 1", Code: 3, Stderr: "is memcached"},
			{Args: "add a 1 --ttl 1h", Code: 3, Stderr: "no server at " + unused},
			{Args: "lock l -- true", Code: 3, Stderr: "is memcached"},
			{Args: "import --timeout 100ms", Code: 3, Stderr: "is memcached"},
		})
	})
	t.Run("the dialect listener beside memcached", func(t *testing.T) {
		setDefaults(t, weensy, clitest.Memcached(t))
		clitest.Play(t, []clitest.ChildStep{
			{Args: "add b 1 --ttl 1h", Stdout: `STORED\n`},
			{Args: "lock l -- true"},
			{Args: "keys b", Stdout: `b\n`},
		})
	})
	t.Run("another server on memcached's port", func(t *testing.T) {
		_, other := clitest.Open(t)
		setDefaults(t, weensy, other)
		clitest.Succeed(t, `{"key":"c","value":"imported"}`, "import")
		clitest.Play(t, []clitest.ChildStep{{Args: "get c", Stdout: `imported\n?`}})
	})
}
