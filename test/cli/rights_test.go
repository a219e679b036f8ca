package cli

import (
	"strings"
	"testing"

	"weensydb"
	"weensydb/internal/cli/exit"
	"weensydb/internal/testutil/authtest"
	"weensydb/internal/testutil/clitest"
	"weensydb/internal/testutil/dbtest"
)

// Each command works with the rights that the manual gives for its requests.
func TestCommandsNeedNoExtraRights(t *testing.T) {
	clitest.NeedShell(t)
	users := authtest.File(t, "reader s3cret read a:", "writer s3cret write a:", "both s3cret read,write a:",
		"all s3cret read,write", "admin s3cret admin")
	security, err := weensydb.LoadSecurity(weensydb.SecurityFiles{AuthFile: users})
	check(t, err)
	config := clitest.Small(t.TempDir())
	config.Security = security
	db, password := dbtest.Open(t, config), clitest.InputFile(t, testPassword)
	run := func(code int, want, user, command string) {
		t.Helper()
		args := strings.Fields(command)
		login := []string{args[0], "--server", db.MemcacheAddr(), "--user", user, "--password-file", password}
		expectText(t, code, want, "", append(login, args[1:]...)...)
	}
	for _, c := range [][2]string{
		{"writer", "set a:1 1,add a:2 2,touch a:1 1h,send a:box 1,send a:box 2,send a:box 3 --delay 1h,lock a:l -- true,abort t," +
			"set a:3 3,delete a:3,delete --prefix a:4,elect a:e -- true," +
			"import " + clitest.InputFile(t, `{"key":"a:5","value":"5"}`)},
		{"reader", "get a:1 a:2,ttl a:1,locks a:,mailboxes a:,locks a: --long,mailboxes a: --long,prepared,stats,stats settings,health,ping,version," +
			"watch a: --list --count 0,txn " + clitest.InputFile(t, "get a:1")},
		{"both", "incr a:1,decr a:1,cas a:1 1 3,exch a:1 a:2,recv a:box,peek a:box,move a:box a:2,move a:2 a:box," +
			"take a:box --max-attempts 9 --backoff 1s -- true"},
		{"admin", "snapshot,export,purge locks --all"},
	} {
		for command := range strings.SplitSeq(c[1], ",") {
			run(exit.CodeOK, "", c[0], command)
		}
	}
	run(exit.CodeOK, "a:1\n", "reader", "keys a:")
	run(exit.CodeOK, `"a:1"`, "reader", "export --prefix a:")
	run(exit.CodeRefused, "prefixes", "reader", "export --prefix b:")
	run(exit.CodeOK, "a:1\n", "all", "keys")
	run(exit.CodeOK, "a:1\n", "admin", "keys")
	run(exit.CodeOK, "", "reader", "keys a:"+strings.Repeat("x", 300))
	run(exit.CodeRefused, "prefixes", "reader", "keys")
	run(exit.CodeRefused, "rights", "writer", "keys a:")
}

func TestKeysOfOtherReplies(t *testing.T) {
	const version = "VERSION 1.6.45-weensydb-0.7.0\r\n"
	large := clitest.Script(t, version, "OK\r\nERROR\r\n", "ERROR\r\n", "SCANNING\r\nKEY b 1\r\nSCANNING\r\nKEY a 1\r\nEND\r\n")
	memcached := clitest.Script(t, "VERSION 1.6.45\r\n", "key=b exp=-1\nkey=a exp=-1\nEND\r\n")
	paged := clitest.Script(t, version, "OK\r\nERROR\r\n", "MORE\r\n", "ITEM a 0 0 1 -1\r\nMORE a\r\n", "ITEM b 0 0 1 -1\r\nEND\r\n")
	for _, addr := range []string{large, memcached, paged} {
		if got := clitest.Succeed(t, "", "keys", "--server", addr); got != "a\nb\n" {
			t.Errorf("got %q", got)
		}
	}
}
