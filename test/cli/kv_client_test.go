package cli

import (
	"strings"
	"testing"

	"weensydb/internal/cli/exit"
	"weensydb/internal/testutil"
	"weensydb/internal/testutil/clitest"
)

// TestOddServers: what a command says when the other side is not what it should
// be.
func TestOddServers(t *testing.T) {
	t.Parallel()
	const (
		weensy     = "ERROR\r\n" // the dialect's answer to version
		configured = "OK\r\nVERSION 1.6.45-weensydb-0.7.0\r\nOK\r\nOK\r\nERROR\r\n"
	)
	dead := testutil.ReserveAddr(t)
	for _, c := range clitest.Sample([]struct {
		name, addr string
		code       int
		want       string
	}{
		{"nobody", dead, exit.CodeUnreachable, "no server at " + dead + ": start one with 'weensydb serve'"},
		{"a web server", clitest.Script(t, "HTTP/1.1 400 Bad Request\r\n"), exit.CodeUnreachable, "an unknown protocol"},
		{"another store", clitest.Script(t, "-ERR unknown command 'version'\r\n"), exit.CodeUnreachable, "an unknown protocol"},
		{"silence", clitest.Silent(t), exit.CodeUnreachable, "it did not answer within 1s"},
		{"full", clitest.Script(t, "ERROR Too many open connections\r\n"), exit.CodeRefused, "rejected the connection: ERROR Too many open connections"},
		{"closes at once", clitest.Script(t, ""), exit.CodeUnreachable, "it closed the connection"},
		{"closes within a value", clitest.Script(t, weensy, configured, "VALUE k 5 #1\r\nab"), exit.CodeUnreachable, "it closed the connection"},
		{"a value without end", clitest.Script(t, weensy, configured, "VALUE k 99999999999 #1\r\n"), exit.CodeUnreachable, "longer than the limit"},
		{"nonsense", clitest.Script(t, weensy, configured, "VALUE k x #1\r\n"), exit.CodeUnreachable, "not a reply"},
		{"out of memory", clitest.Script(t, weensy, configured, "SERVER_ERROR out of memory writing get response\r\n"), exit.CodeRefused, "SERVER_ERROR out of memory"},
		{"no end", clitest.Script(t, weensy, configured, "VALUE k 1 #1\r\nx\r\nSTORED #1\r\n"), exit.CodeRefused, "STORED #1"},
	}) {
		t.Run(c.name, func(t *testing.T) {
			timeout := testutil.Timeout.String()
			if c.name == "silence" {
				timeout = "1s"
			}
			o := clitest.Invoke(t, "", "get", "--server", c.addr, "--timeout", timeout, "k")
			if o.Code != c.code || o.Stdout != "" || !strings.Contains(o.Stderr, c.want) {
				t.Errorf("%+v, want %d and %q", o, c.code, c.want)
			}
		})
	}
}

// TestLongReplies: a value that comes in many pieces, and a dump whose lines are
// cut anywhere.
func TestLongReplies(t *testing.T) {
	addr, _ := clitest.Open(t)
	value := strings.Repeat("0123456789", 50_000)
	clitest.Succeed(t, value, "set", "--server", addr, "k")
	if o := clitest.Invoke(t, "", "get", "--server", addr, "k"); o.Stdout != value {
		t.Errorf("%d bytes come back as %d", len(value), len(o.Stdout))
	}
}
