package cli

import (
	"encoding/json"
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"weensydb"
	"weensydb/internal/cli/exit"
	"weensydb/internal/testutil/clitest"
	"weensydb/internal/testutil/dbtest"
)

// A peeked is an entry of peek --json.
type peeked struct {
	Number, Deliveries int
	State, Body        string
	Bytes              []byte `json:"body_base64"`
	Delay              int64  `json:"delay_ms"`
}

func peekAll(t *testing.T, server, box string) (messages []peeked) {
	t.Helper()
	out := clitest.Succeed(t, "", "peek", box, "--json", "--limit", "0", "--server", server)
	check(t, json.Unmarshal([]byte(out), &messages))
	return messages
}

func wantBodies(t *testing.T, server, box string, want ...string) {
	t.Helper()
	var got []string
	for _, m := range peekAll(t, server, box) {
		got = append(got, m.Body+string(m.Bytes))
	}
	if !slices.Equal(got, want) {
		t.Errorf("%s has the %d messages %.20q, want the %d messages %.20q", box, len(got), got[:min(len(got), 9)], len(want), want[:min(len(want), 9)])
	}
}

// openSmall opens a database whose mailboxes hold a few megabytes.
func openSmall(t *testing.T, security *weensydb.Security) string {
	config := weensydb.Config{Dir: t.TempDir(), Memory: 32 << 20, Memcache: []string{"127.0.0.1:0"}, Security: security}
	return dbtest.Open(t, config).MemcacheAddr()
}

func TestSendDelayAndPeek(t *testing.T) {
	for listener := range 2 {
		weensy, memcache := clitest.Open(t)
		t.Setenv("WEENSYDB_SERVER", []string{weensy, memcache}[listener])
		binary := "\x1b[2J\x00\xff\r\nflush_all\r\n" + strings.Repeat("x", 100)
		clitest.Succeed(t, binary, "send", "box")
		clitest.Ask(t, memcache, "send box 1\r\nb")
		clitest.Play(t, []clitest.ChildStep{
			{Args: "send box later --delay 2h", Stdout: `SENT\n`},
			{Args: "send box never --delay=-1s", Code: 2, Stderr: "between 0 and 34 years"},
			{Args: "peek box", Stdout: `1 ready 0 \S+ "\\x1b\[2J\\x00\\xff\\r\\nflush_all\\r\\nx{81}"... \(119 bytes\)\n` +
				`2 ready 0 \S+ "b"\n3 delayed 0 (1h5\dm|2h)\S+ "later"\n`},
			{Args: "peek box --after 1 --limit 1", Stdout: `2 .*\n`, Stderr: "continue with --after 2"},
			{Args: "peek box --number 3", Stdout: `later`},
			{Args: "peek box --number 4", Code: 1, Stderr: "NOT_FOUND"},
			{Args: "peek box --number 0", Code: 1, Stderr: "NOT_FOUND"},
			{Args: "peek box --number 1 --after 1", Code: 2},
			{Args: "peek empty"},
			{Args: "mailboxes", Stdout: `box 3 0 125 0\n`},
			{Args: "mailboxes --long", Stdout: `box 3 0 125 0 1 \S+s 0%\n`},
			{Args: "mailboxes --long --json", Stdout: `\[\n{"name":"box",.*"waiters":0,"delayed":1,"age_ms":\d+,"full_percent":0}\n\]\n`},
			{Args: "mailboxes --retrying", Stdout: `box 3 0 125 0 1 \S+s 0% 0\n`},
			{Args: "mailboxes --retrying --json", Stdout: `\[\n{"name":"box",.*"waiters":0,"delayed":1,"age_ms":\d+,"full_percent":0,"retrying":0}\n\]\n`},
		})
		if got := clitest.Succeed(t, "", "peek", "box", "--number", "1"); got != binary {
			t.Errorf("the body is %q", got)
		}
		wantBodies(t, memcache, "box", binary, "b", "later")
	}
}

// A name that only the memcache dialect accepts must not be sent in the other, which would execute the body.
func TestSendDelayKeepsItsDialect(t *testing.T) {
	t.Parallel()
	_, server := clitest.Open(t)
	clitest.Succeed(t, "", "send", "a\x01", "abort", "--delay", "1h", "--server", server)
	wantBodies(t, server, "a\x01", "abort")
}

func TestLocksLongNamesTheHolder(t *testing.T) {
	clitest.NeedShell(t)
	_, memcache := clitest.Open(t)
	t.Setenv("WEENSYDB_SERVER", memcache)
	process := fmt.Sprintf(`\S+:%d`, os.Getpid())
	clitest.Play(t, []clitest.ChildStep{
		{Args: "lock a", Script: "$weensydb locks --long", Stdout: `a \d+ \S+ 0 \S+ ` + process + `\n`},
		{Args: "elect a", Script: "$weensydb locks --long", Stdout: `a \d+ \S+ 0 \S+ ` + process + `\n`},
		{Args: "lock a --holder cron/7", Script: "$weensydb locks --long --json", Stdout: `\[\n{.*"age_ms":\d+,"holder":"cron/7"}\n\]\n`},
		{Args: "lock a --holder=-", Script: "true", Code: 2, Stderr: "Holder must be"},
	})
	clitest.Ask(t, memcache, "lock a 600000", "lock b 600000 0 @\x1b[2J/1")
	clitest.Play(t, []clitest.ChildStep{{Args: "locks --long", Stdout: `a \d+ \S+ 0 \S+ -\nb \d+ \S+ 0 \S+ [^\x1b]+\n`}})
}

func TestTransactionsSend(t *testing.T) {
	t.Parallel()
	_, server := clitest.Open(t)
	const script = "send box a --delay 1h\nadd k v\nsend box 'b c'\n"
	for _, c := range []struct {
		command, input string
		code           int
		want           string
	}{
		{"txn --prepare t", script, 1, "a prepared transaction cannot send"},
		{"txn", script, 0, `^SENT\nSTORED\nSENT\nCOMMITTED`},
		{"txn", script, 1, `NOT_STORED \(line 2: add k v\)`},
		{"txn", "send box x\nack", 2, "line 2: ack needs BOX, NUMBER and TOKEN"},
		{"txn", "send box x\nack box 1 2", 1, `LOST \(line 2`},
		{"cli", "begin\nsend box d --delay 1h\nget k\ncommit\nsend box e --delay 1h", 0, `^OK\nQUEUED\nQUEUED\nSENT\nv\nCOMMITTED.*\nSENT\n$`},
		{"cli", "send box --delay 1h " + strings.Repeat("x", 2<<20) + "\nget k", 1, `^v\n.*too large`},
	} {
		o := clitest.Invoke(t, c.input, append(strings.Fields(c.command), "--server", server)...)
		if o.Code != c.code || !regexp.MustCompile(c.want).MatchString(o.Stdout+o.Stderr) {
			t.Errorf("%s < %.80q: %+v", c.command, c.input, o)
		}
	}
	wantBodies(t, server, "box", "a", "b c", "d", "e")
}

func TestMove(t *testing.T) {
	_, server := clitest.Open(t)
	t.Setenv("WEENSYDB_SERVER", server)
	clitest.Succeed(t, "send a leased\nsend a 1\nsend a late --delay 1h\nsend a 2\nsend ab other", "txn")
	clitest.Ask(t, server, "take a 600000")
	clitest.Play(t, []clitest.ChildStep{
		{Args: "move a b", Stdout: "2 messages moved\n2 not moved: leased or delayed\n"},
		{Args: "move b b", Stdout: "2 messages moved\n"},
		{Args: "move none b", Stdout: "0 messages moved\n"},
		{Args: "move b " + strings.Repeat("x", 251), Code: 2, Stderr: "1 to 250 bytes"},
	})
	wantBodies(t, server, "a", "leased", "late")
	wantBodies(t, server, "b", "1", "2")
}

func TestMoveToAFullMailbox(t *testing.T) {
	t.Parallel()
	server, large := openSmall(t, nil), strings.Repeat("x", 900<<10)
	for clitest.Invoke(t, large, "send", "to", "--server", server).Code == exit.CodeOK {
	}
	before := len(peekAll(t, server, "to"))
	for _, body := range []string{"small", large, "last"} {
		clitest.Succeed(t, body, "send", "from", "--server", server)
	}
	o := clitest.Invoke(t, "", "move", "from", "to", "--server", server)
	if o.Code != exit.CodeRefused || o.Stdout != "1 message moved\n" || !strings.Contains(o.Stderr, "full") {
		t.Errorf("%+v", o)
	}
	wantBodies(t, server, "from", large, "last")
	wantBodies(t, server, "to", append(slices.Repeat([]string{large}, before), "small")...)
	says(t, exit.CodeOK, "from 2 0 ", "mailboxes", "--server", server) // none stays leased
}
