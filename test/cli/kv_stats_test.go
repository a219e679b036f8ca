package cli

import (
	"testing"

	"weensydb"
	"weensydb/internal/testutil/clitest"
	"weensydb/internal/testutil/dbtest"
)

func TestStatsArguments(t *testing.T) {
	db := dbtest.Open(t, weensydb.Config{Weensy: []string{"127.0.0.1:0"}, Cache: true})
	t.Setenv("WEENSYDB_SERVER", db.WeensyAddr())
	clitest.Play(t, []clitest.ChildStep{
		{Args: "stats detail on", Stdout: `OK\n`},
		{Args: "set user:1 a", Stdout: `STORED.*\n`},
		{Args: "stats detail dump", Stdout: `user get 0 hit 0 set 1 del 0\n`},
		{Args: "stats detail dump --json", Stdout: `{\n"user":"get 0 hit 0 set 1 del 0"\n}\n`},
		{Args: "stats detail off --json", Code: 2, Stderr: "omit --json"},
		{Args: "stats detail off", Stdout: `OK\n`},
		{Args: "stats cachedump 1 0", Stdout: `user:1 \[1 b; 0 s\]\n`},
		{Args: "stats hotkeys", Stdout: `window_seconds \d+\n(?s:.*)`},
		{Args: "stats slowlog", Stdout: `(\d+:\w+ .*\n)*`},
	})
	// A key is a string in JSON, even if it looks like a number.
	fake := clitest.Script(t, "VERSION 1.6.18\r\n", "STAT 1:key 42\r\nSTAT 1:requests 42\r\nEND\r\n")
	clitest.Play(t, []clitest.ChildStep{{Args: "stats hotkeys --json --server " + fake, Stdout: `{\n"1:key":"42",\n"1:requests":42\n}\n`}})
}

func TestStatsNeedsNoNodeReport(t *testing.T) {
	for _, nodeReply := range []string{"", "ERROR\r\n", "STAT node x\r\nEND\r\n"} {
		const version = "VERSION 1.6.18-weensydb-0.7.0\r\n"
		fake := clitest.Script(t, version, "OK\r\nERROR\r\n", "STAT pid 1\r\nEND\r\n", nodeReply)
		clitest.Play(t, []clitest.ChildStep{{Args: "stats --server " + fake, Stdout: `pid 1\n`}})
	}
}
