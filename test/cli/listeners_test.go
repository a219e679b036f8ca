package cli

import (
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"weensydb"
	"weensydb/internal/cli"
	"weensydb/internal/cli/exit"
	"weensydb/internal/testutil"
	"weensydb/internal/testutil/clitest"
	"weensydb/internal/testutil/dbtest"
)

// otherCommands are the commands that are not clients of one server.
var otherCommands = []string{
	"serve", "memcached", "setup", "user", "restore", "verify", "inspect", "peer", "lab", "cluster", "completion",
	"bench",   // measures the protocol of the listener that it is given
	"archive", // only "archive run" is a client, and it does not end
	"proxy",   // does not end, and needs the --memcache listener
}

type clientStep struct{ args, stdin, stdout string }

// clientSteps use every client command, in order, on one database. stdout is a pattern
// for the whole output, in which # stands for the item ID that a dialect listener adds.
var clientSteps = []clientStep{
	{"ping", "", `\S+ answered in .*\n`},
	{"health", "", `healthy\n`},
	{"top --duration 1s", "", `(USER .*\nroot .*\n\n)?No hot key was found\.\n\nSHARD .*\n0 .*\n`},
	{"version", "", `client \S+\nserver 1\.6\.45-weensydb-\S+\n`},
	{"set a 1", "", `STORED#\n`},
	{"set b 2 --ttl 1h", "", `STORED\n`},
	{"add c 30", "", `STORED\n`},
	{"get a", "", `1`},
	{"get a b", "", `a "1"\nb "2"\n`},
	{"exch a b", "", `EXCHANGED##\n`},
	{"cas a 2 5", "", `STORED#\n`},
	{"incr b 9", "", `10\n`},
	{"ttl b", "", `3[56]\d\d\n`},
	{"decr c 10", "", `20\n`},
	{"touch b never", "", `TOUCHED\n`},
	{"ttl b", "", `never\n`},
	{"delete c", "", `DELETED#\n`},
	{"keys a", "", `a\n`},
	{"watch a --list --count 0", "", `- PUT a "5"\n`},
	{"stats", "", `(?s).*\ncurr_items 2\n.*`},
	{
		"txn", "cas a 5 6\nincr a\nget a\nadd d 1 --ttl 1m\nset e 1\nttl d\ndecr d\nget d x\ntouch d 0\nttl x\ndelete d\nget --json e\ndelete e",
		`STORED#\n7\n7\nSTORED\nSTORED#\n60\n0\nd "0"\nx NOT_FOUND\nTOUCHED\nNOT_FOUND\nDELETED#\n\[\n{"key":"e","found":true,"value":"1"}\n\]\nDELETED#\nCOMMITTED .\d+\n`,
	},
	{"txn --prepare t1", "incr a\ncas a 8 9", `8\nSTORED#\nPREPARED .\d+\n`},
	{"prepared", "", `t1 \S+ a\n`},
	{"commit t1", "", `COMMITTED .\d+\n`},
	{"abort t2", "", `OK\n`},
	{
		"cli", "keys a\nset a 1\nbegin\nversion\ndecr a\ncas a 0 3\nget a\ncommit\nbegin\nttl a\nabort\nset a 4",
		`a\nSTORED#\nOK\nclient .*\nserver .*\n(QUEUED\n){3}0\nSTORED#\n3\nCOMMITTED .\d+\nOK\nQUEUED\nOK\nSTORED#\n`,
	},
	{"lock l -- sh -c", `$weensydb locks; printf 'fence l\nincr a\ncas a 5 6' | $weensydb txn`, `l \d+ \S+ 0\nFENCED\n5\nSTORED#\nCOMMITTED .\d+\n`},
	{"locks", "", ``},
	{"elect boss --value me -- sh -c", `$weensydb get boss`, `me`},
	{"send box one", "", `SENT .\d+\n`},
	{"send box two", "", `SENT .\d+\n`},
	{"recv box", "", `one`},
	{"take box -- cat", "", `two`},
	{"send box three", "", `SENT .\d+\n`},
	{"mailboxes b", "", `box 1 0 5 0\n`},
	{"move box box", "", `1 message moved\n`},
	{"send box four --delay 1h", "", `SENT\n`},
	{"peek box", "", `\d+ ready 0 \S+ "three"\n\d+ delayed 0 \S+ "four"\n`},
	{"purge mailboxes box", "", `PURGED 2 0\n`},
	{"purge locks --all", "", `PURGED 0 0\n`},
	{"snapshot", "", `position \d+, \d+ bytes\n`},
	{"backup FILE", "", `.* 3 items.*\n`},
	{"import", `{"key":"i","value":"imported"}`, `1 item imported\n`},
	{"register files 127.0.0.1:9 -- sh -c", `$weensydb resolve files`, `127\.0\.0\.1:9 +0 +\S+\n`},
	{"export", "", `(?s).*"key":"i",[^\n]*"value":"imported".*`},
}

// runSteps runs steps in order. id is the pattern that replaces # in their output.
func runSteps(t *testing.T, steps []clientStep, id string) {
	t.Helper()
	for _, step := range steps {
		args, stdin := strings.Fields(step.args), step.stdin
		switch last := &args[len(args)-1]; *last {
		case "FILE":
			*last = filepath.Join(t.TempDir(), "backup")
		case "-c":
			args, stdin = append(args, stdin), ""
		}
		o := clitest.Invoke(t, stdin, args...)
		want := regexp.MustCompile("^(?:" + strings.ReplaceAll(step.stdout, "#", id) + ")$")
		if o.Code != exit.CodeOK || o.Stderr != "" || !want.MatchString(o.Stdout) {
			t.Errorf("%s: %+v, want %s", step.args, o, want)
		}
	}
}

// stepCommands returns the commands that a step runs, also in its shell script.
func stepCommands(args, stdin string) []string {
	commands := strings.Fields(args)[:1]
	for _, call := range strings.Split(stdin, "$weensydb ")[1:] {
		commands = append(commands, strings.TrimSuffix(strings.Fields(call)[0], ";"))
	}
	return commands
}

func TestEveryCommandIsClassified(t *testing.T) {
	commands := slices.Clone(otherCommands)
	for _, step := range clientSteps {
		commands = append(commands, stepCommands(step.args, step.stdin)...)
	}
	for _, command := range cli.Parser().Model.Children {
		if !slices.Contains(commands, command.Name) {
			t.Errorf("%s is in neither clientSteps nor otherCommands", command.Name)
		}
	}
}

// TestReadAndDeleteAnyKey uses keys that set refuses.
func TestReadAndDeleteAnyKey(t *testing.T) {
	db := dbtest.OpenUnsynced(t, weensydb.Config{Memcache: []string{"127.0.0.1:0"}, Weensy: []string{"127.0.0.1:0"}})
	for _, addr := range []string{db.MemcacheAddr(), db.WeensyAddr()} {
		v := []byte("v")
		testutil.Must(t, db.SetMulti(t.Context(), map[string][]byte{"a b": v, "c\nd": v, "e\x00f": v, "g\th": v, "plain": v}))
		for _, c := range []struct {
			args          []string
			stdin, stdout string
			code          int
		}{
			{args: []string{"get", "a b"}, stdout: `v`},
			{args: []string{"get", "plain", "c\nd", "g\th", "x y"}, stdout: `plain "v"\n.* "v"\n.* "v"\n.* NOT_FOUND\n`, code: 1},
			{args: []string{"ttl", "a b"}, stdout: `never\n`},
			{args: []string{"watch", "a ", "--list", "--count", "0"}, stdout: `- PUT .*a.*b.* "v"\n`},
			{args: []string{"delete", "a b"}, stdout: `DELETED\n`},
			{args: []string{"delete", "a b"}, code: 1},
			{args: []string{"get", "a b"}, code: 1},
			{args: []string{"set", "a b", "v"}, code: 2},
			{args: []string{"cli"}, stdin: "get e\\0f\ndelete e\\0f\ndelete g\\th", stdout: `v\nDELETED\nDELETED\n`},
			{args: []string{"txn"}, stdin: "get c\\nd\nget 'x y' c\\nd\ndelete c\\nd\nget c\\nd", stdout: `v\n.* NOT_FOUND\n.* "v"\nDELETED\nNOT_FOUND\nCOMMITTED .*\n`},
			{args: []string{"keys"}, stdout: `plain\n`},
		} {
			o := clitest.Invoke(t, c.stdin, append(c.args, "--server", addr)...)
			if int(o.Code) != c.code || !regexp.MustCompile("^"+c.stdout+"$").MatchString(o.Stdout) {
				t.Errorf("%q: %+v, want %s", c.args, o, c.stdout)
			}
		}
	}
}

func TestEitherListener(t *testing.T) {
	testutil.SoakOnly(t)
	clitest.NeedShell(t)
	for _, name := range []string{"weensy unix", "memcache tcp", "weensy tcp", "memcache unix"} {
		t.Run(name, func(t *testing.T) {
			addr := testutil.ReserveAddr(t)
			if strings.HasSuffix(name, "unix") {
				addr = "unix:" + filepath.Join(testutil.SocketDir(t), "s")
			}
			config, id := weensydb.Config{Dir: t.TempDir(), Memcache: []string{addr}}, ""
			if strings.HasPrefix(name, "weensy") {
				config.Weensy, config.Memcache, id = config.Memcache, nil, ` #\d+`
			}
			dbtest.Open(t, config)
			t.Setenv("WEENSYDB_SERVER", addr)
			runSteps(t, clientSteps, id)
		})
	}
}
