package cli

import (
	"bufio"
	"io"
	"net"
	"strings"
	"testing"

	"weensydb/internal/cli/exit"
	"weensydb/internal/testutil"
	"weensydb/internal/testutil/clitest"
	"weensydb/internal/wire"
)

func TestRaw(t *testing.T) {
	t.Parallel()
	weensy, memcache := clitest.Open(t)
	secured := openSecured(t)
	const stored = "STORED\r\nVALUE a 0 2\r\nhi\r\nEND\r\n"
	for _, c := range []struct {
		name, server, input, want string
		flags                     []string
	}{
		{name: "dialect", server: weensy, input: "set a 2\nhi\n", want: "STORED #1\r\n"},
		{name: "LF", server: memcache, input: "set a 0 0 2\nhi\nget a\n", want: stored},
		{name: "CRLF", server: memcache, input: "set a 0 0 2\r\nhi\r\nget a\r\n", want: stored},
		{name: "no last line end", server: memcache, input: "set a 0 0 2\nhi\nget a", want: stored},
		{name: "no input", server: memcache},
		{name: "TLS and login", server: secured.addr, input: "set a 0 0 2\nhi\nget a\n", want: stored, flags: secured.flags("", "root")},
	} {
		args := append([]string{"cli", "--raw", "--server", c.server}, c.flags...)
		if got := clitest.Succeed(t, c.input, args...); got != c.want {
			t.Errorf("%s: got %q, want %q", c.name, got, c.want)
		}
	}
	says(t, exit.CodeUnreachable, "no server at", "cli", "--raw", "--server", testutil.ReserveAddr(t))
}

func TestRawExitCode(t *testing.T) {
	t.Parallel()
	weensy, memcache := clitest.Open(t)
	longLine := strings.Repeat("x", 64<<10) + "ERROR"
	for _, c := range []struct {
		server, input string
		want          int
	}{
		{weensy, "nonsense\nget a\n", exit.CodeRefused},
		{memcache, "incr a b\nquit\n", exit.CodeRefused},
		{memcache, "set k 0 0 1\nx\nbegin\nincr k 1\ncommit\n", exit.CodeRefused},
		{memcache, "add k 0 0 1\nx\nbegin\nget k\nabort\n", exit.CodeOK},
		{memcache, "set k 0 0 12\nERROR\nERROR\nget k\nmg k v\nprotocol weensy\nget k\n", exit.CodeOK},
		{memcache, "send box 5\nERROR\npeek box 0\nrecv box 0\n", exit.CodeOK},
		{memcache, "set k 0 0 65541\n" + longLine + "\nget k\n", exit.CodeOK},
		{memcache, "set k 0 0 5\nERROR\nget k\nnonsense\n", exit.CodeRefused},
		{memcache, "set k 0 0 2000000 noreply\n" + strings.Repeat("x", 2_000_000) + "\nget k\n", exit.CodeUnreachable},
		{memcache, "stats\nset k 0 0 2000000 noreply\n" + strings.Repeat("x", 2_000_000) + "\nmg k v\n", exit.CodeUnreachable},
		{memcache, "ms k 1 q\nx\nmg none v q\ndelete k noreply\n", exit.CodeOK},
	} {
		if o := clitest.Invoke(t, c.input, "cli", "--raw", "--server", c.server); o.Code != c.want {
			t.Errorf("%.80q: exit code %d, want %d, after %.200q %s", c.input, o.Code, c.want, o.Stdout, o.Stderr)
		}
	}
}

// typeRaw runs cli --raw with an input that stays open after the given text.
func typeRaw(server, text string) (code int, output string) {
	open, keyboard := net.Pipe()
	defer keyboard.Close()
	stdin := io.MultiReader(strings.NewReader(text), open)
	var printed strings.Builder
	code = clitest.Run([]string{"cli", "--raw", "--server", server}, stdin, &printed, &printed)
	return code, printed.String()
}

func TestRawEndsWhileInputIsOpen(t *testing.T) {
	t.Parallel()
	weensy, memcache := clitest.Open(t)
	longGet := "get" + strings.Repeat(" "+strings.Repeat("k", 99), wire.MaxGetLine/99)
	for _, c := range []struct{ server, request, reply, quit string }{
		{weensy, "get a", "END", "quit"},
		{weensy, "get a", "END", "q"},
		{weensy, "get a", "END", "QUIT"},
		{memcache, "get a", "END", "quit"},
		{memcache, "get a", "END", "quit now"},
		{memcache, "protocol weensy", "OK", "q"},
		{memcache, longGet, "END", "quit"},
	} {
		code, output := typeRaw(c.server, c.request+"\n"+c.quit+"\n")
		if code != exit.CodeOK || output != c.reply+"\r\n" {
			t.Errorf("%s after %.20s: exit code %d, output %q", c.quit, c.request, code, output)
		}
	}
}

func TestRawReportsALostServer(t *testing.T) {
	t.Parallel()
	for _, c := range []struct{ version, input string }{
		{"ERROR\r\n", "get a\n"}, // the WeensyDB dialect has no such command
		{"ERROR\r\n", "set a 4\nquit\n"},
		{"VERSION 1.6.0\r\n", "set a 0 0 4\nquit\n"},
		{"VERSION 1.6.0\r\n", "q\r\n"},
	} {
		server := testutil.Serve(t, func(conn net.Conn) {
			lines := bufio.NewReader(conn)
			lines.ReadString('\n')
			io.WriteString(conn, c.version)
			for range strings.Count(c.input, "\n") {
				lines.ReadString('\n')
			}
		})
		code, output := typeRaw(server, c.input)
		if code != exit.CodeUnreachable || !strings.Contains(output, "before the end of the input") {
			t.Errorf("%q: exit code %d, output %q", c.input, code, output)
		}
	}
}

func TestDirectoryAsScript(t *testing.T) {
	t.Parallel()
	weensy, _ := clitest.Open(t)
	says(t, exit.CodeUsage, "is a directory", "txn", "--server", weensy, t.TempDir())
}
