package cli

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"weensydb"
	"weensydb/internal/cli/exit"
	"weensydb/internal/cli/remote"
	"weensydb/internal/testutil"
	"weensydb/internal/testutil/clitest"
)

// TestCommands plays the same commands to both listeners. They differ in the
// IDs, which the WeensyDB dialect alone tells.
func TestCommands(t *testing.T) {
	steps := []struct {
		args   string // cut at blanks
		stdin  string
		code   int
		stdout string
		stderr string
	}{
		{args: "get k", code: 1, stderr: "NOT_FOUND"},
		{args: "set k v", stdout: "STORED #1\n"},
		{args: "get k", stdout: "v"},
		{args: "set l -- -5", stdout: "STORED #2\n"},
		{args: "get l", stdout: "-5"},
		{args: "set l", stdin: "a\r\n\x00b\n", stdout: "STORED #2\n"},
		{args: "get l", stdout: "a\r\n\x00b\n"},
		{args: "set e -", stdin: "", stdout: "STORED #3\n"},
		{args: "get e", stdout: ""},
		{args: "exch k l", stdout: "EXCHANGED #1 #2\n"},
		{args: "get k", stdout: "a\r\n\x00b\n"},
		{args: "exch k missing", code: 1, stderr: "NOT_FOUND"},
		{args: "cas l v w", stdout: "STORED #2\n"},
		{args: "cas l v w", code: 1, stderr: "EXISTS"},
		{args: "cas missing v w", code: 1, stderr: "NOT_FOUND"},
		{args: "get l", stdout: "w"},
		{args: "delete l", stdout: "DELETED #2\n"},
		{args: "delete l", code: 1, stderr: "NOT_FOUND"},
		{args: "incr n", code: 1, stderr: "NOT_FOUND"},
		{args: "set n 9", stdout: "STORED #4\n"},
		{args: "incr n", stdout: "10\n"},
		{args: "incr n 90", stdout: "100\n"},
		{args: "incr n 18446744073709551615", stdout: "99\n"},
		{args: "get n", stdout: "99 "},
		{args: "incr n 0", stdout: "99\n"},
		{args: "incr k", code: 1, stderr: "cannot increment or decrement non-numeric value"},
		{args: "set n 000000000000000000001", stdout: "STORED #4\n"},
		{args: "incr n", stdout: "2\n"},
		{args: "get n", stdout: "2" + strings.Repeat(" ", 20)},
		{args: "incr n 18446744073709551616", code: 2, stderr: "18446744073709551616"},
		{args: "get " + strings.Repeat("k", 251), code: 2, stderr: "a key must have 1 to 250 bytes"},
		{args: "delete a\nb", code: 1, stderr: "NOT_FOUND"},
		{args: "ping", stdout: "?"},
	}
	weensy, memcache := clitest.Open(t)
	_, other := clitest.Open(t)
	for _, listener := range []struct {
		name, addr string
		ids        bool
	}{{"weensy", weensy, true}, {"memcache", other, false}} {
		t.Run(listener.name, func(t *testing.T) {
			t.Setenv("WEENSYDB_SERVER", listener.addr)
			for _, step := range steps {
				if !listener.ids {
					step.stdout = clitest.ItemID.ReplaceAllString(step.stdout, "")
				}
				if step.stdout == "?" {
					step.stdout = ""
				}
				o := clitest.Invoke(t, step.stdin, strings.Split(step.args, " ")...)
				if step.args == "ping" {
					if !strings.Contains(o.Stdout, listener.addr+" answered") || !strings.Contains(o.Stdout, listener.name) {
						t.Errorf("ping: %+v", o)
					}
					continue
				}
				if o.Code != step.code || o.Stdout != step.stdout || !strings.Contains(o.Stderr, step.stderr) || (o.Stderr == "") != (step.stderr == "") {
					t.Errorf("%q: %+v, want %+v", step.args, o, step)
				}
			}
		})
	}
	if o := clitest.Invoke(t, "", "get", "--server", memcache, "k"); o.Stdout != "a\r\n\x00b\n" {
		t.Errorf("what the dialect stored, memcache gets: %+v", o)
	}
}

// TestListing covers keys, stats and version.
func TestListing(t *testing.T) {
	weensy, memcache := clitest.Open(t)
	c, err := remote.Security{}.Dial(weensy, testutil.Timeout)
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	want := []string{"a%20b", "key=", "ümlaut"}
	for i := range 500 {
		want = append(want, fmt.Sprintf("many:%d", i))
	}
	for _, key := range want {
		if _, err := c.Set(key, []byte("v"), 0); err != nil {
			t.Fatal(err)
		}
	}
	slices.Sort(want)
	list := func(args ...string) []string {
		o := clitest.Invoke(t, "", append([]string{"keys", "--server", memcache}, args...)...)
		if o.Code != exit.CodeOK {
			t.Errorf("keys %q: %+v", args, o)
		}
		return strings.Fields(o.Stdout)
	}
	if got := list(); !slices.Equal(got, want) {
		t.Errorf("keys: %q", got)
	}
	if got := list("a%"); !slices.Equal(got, []string{"a%20b"}) {
		t.Errorf("keys with a prefix: %q", got)
	}
	if got := list("many:", "--after", "many:97"); !slices.Equal(got, []string{"many:98", "many:99"}) {
		t.Errorf("keys --after: %q", got)
	}
	if got := list("--before", "many:1", "--reverse", "--limit", "2"); !slices.Equal(got, []string{"many:0", "key="}) {
		t.Errorf("keys in reverse: %q", got)
	}
	if got := list("nothing:"); len(got) > 0 {
		t.Errorf("keys that are not there: %q", got)
	}
	for _, c := range []struct {
		args []string
		code int
		want string // in what is printed
	}{
		{[]string{"stats", "--server", memcache}, exit.CodeOK, fmt.Sprintf("\ncurr_items %d\n", len(want))},
		{[]string{"stats", "--server", memcache, "reset"}, exit.CodeOK, "RESET\n"},
		{[]string{"stats", "--server", memcache, "bogus"}, exit.CodeRefused, "stats bogus: ERROR"},
		{[]string{"stats", "--server", memcache, "a\nb"}, exit.CodeUsage, "no such statistics"},
		{[]string{"version", "--server", memcache}, exit.CodeOK, "client " + weensydb.Version + "\nserver 1.6.45-weensydb-" + weensydb.Version + "\n"},
		{[]string{"keys", "--limit", "0", "--server", memcache}, exit.CodeUsage, "at least 1"},
		{[]string{"keys", "--summary", "--reverse", "--server", memcache}, exit.CodeUsage, "do not apply"},
		{[]string{"keys", "--after", strings.Repeat("k", 251), "--server", memcache}, exit.CodeUsage, "at most 250"},
		{[]string{"export", "--prefix", "key", "--server", memcache}, exit.CodeOK, `{"key":"key=","flags":0,"id":0,"cas":`},
		{[]string{"keys", "--server", weensy}, exit.CodeOK, "many:499\n"},
		{[]string{"stats", "--server", weensy}, exit.CodeOK, fmt.Sprintf("\ncurr_items %d\n", len(want))},
		{[]string{"version", "--server", weensy}, exit.CodeOK, "\nserver 1.6.45-weensydb-"},
	} {
		says(t, c.code, c.want, c.args...)
	}
}
