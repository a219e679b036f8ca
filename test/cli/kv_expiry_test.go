package cli

import (
	"strings"
	"testing"

	"weensydb/internal/testutil"
	"weensydb/internal/testutil/clitest"
)

func TestExpiry(t *testing.T) {
	weensy, memcache := clitest.Open(t)
	t.Setenv("WEENSYDB_SERVER", weensy)
	t.Setenv("WEENSYDB_TTL", "1h") // is for lock and elect only
	clitest.Play(t, []clitest.ChildStep{
		{Args: "ttl k", Code: 1, Stderr: "NOT_FOUND"},
		{Args: "touch k 1h", Code: 1, Stderr: "NOT_FOUND"},
		{Args: "decr k", Code: 1, Stderr: "NOT_FOUND"},
		{Args: "add k 5", Stdout: `STORED\n`},
		{Args: "ttl k", Stdout: `never\n`},
		{Args: "add k 6 --ttl 1h", Code: 1, Stderr: "NOT_STORED"},
		{Args: "decr k 9", Stdout: `0\n`},
		{Args: "set k v --ttl 60d", Stdout: `STORED\n`},
		{Args: "ttl k", Stdout: `518[34]\d{3}\n`},
		{Args: "decr k", Code: 1, Stderr: "non-numeric"},
		{Args: "touch k 31d", Stdout: `TOUCHED\n`},
		{Args: "ttl k", Stdout: `2678\d{3}\n`},
		{Args: "set k v --ttl 0", Stdout: `STORED #1\n`},
		{Args: "set k v --ttl=-1s", Code: 2, Stderr: "must not be negative"},
		{Args: "touch k -- -0.1ns", Code: 2, Stderr: "must not be negative"},
		{Args: "add l v --ttl 5000w", Stdout: `STORED\n`},
		{Args: "ttl l", Stdout: `302[34]\d{6}\n`},
		{Args: "touch l 10000w", Stdout: `TOUCHED\n`},
		{Args: "ttl l", Stdout: `604[78]\d{6}\n`},
		{Args: "touch k 99999999999999999999s", Code: 2, Stderr: "must be a duration"},
		{Args: "touch k 60", Code: 2, Stderr: "must be a duration"},
		{Args: "set k v --ttl=", Code: 2, Stderr: "--ttl"},
		{Args: "ttl k", Stdout: `never\n`},
	})
	if o := clitest.Invoke(t, "set k v --ttl 1ms\nttl k", "txn"); !strings.HasPrefix(o.Stdout, "STORED\n1\n") {
		t.Errorf("a TTL below a second: %+v", o)
	}

	// ttl leaves the right to refresh a stale item to the application.
	conn := testutil.Dial(t, memcache)
	testutil.Talk(t, conn, "ms stale 1\r\nv\r\nmd stale I\r\n", "HD\r\nHD\r\n")
	clitest.Play(t, []clitest.ChildStep{{Args: "ttl stale", Stdout: `never\n`}})
	testutil.Talk(t, conn, "mg stale\r\n", "HD X W\r\n")
}
