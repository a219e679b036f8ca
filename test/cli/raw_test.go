package cli

import (
	"io"
	"net"
	"strings"
	"testing"

	"weensydb/internal/cli/exit"
	"weensydb/internal/testutil"
	"weensydb/internal/testutil/clitest"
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
		{name: "dialect", server: weensy, input: "set a 2\nhi\nnonsense\n", want: "STORED #1\r\nERROR\r\n"},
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

func TestRawEndsWhileInputIsOpen(t *testing.T) {
	t.Parallel()
	weensy, _ := clitest.Open(t)
	open, keyboard := net.Pipe()
	defer keyboard.Close()
	stdin := io.MultiReader(strings.NewReader("get a\nquit\n"), open)
	var output strings.Builder
	code := clitest.Run([]string{"cli", "--raw", "--server", weensy}, stdin, &output, &output)
	if code != exit.CodeOK || output.String() != "END\r\n" {
		t.Errorf("exit code %d, output %q", code, output.String())
	}
}

func TestRawReportsALostServer(t *testing.T) {
	t.Parallel()
	const weensy = "ERROR\r\n" // the dialect's answer to version
	open, keyboard := net.Pipe()
	defer keyboard.Close()
	stdin := io.MultiReader(strings.NewReader("get a\n"), open)
	var output strings.Builder
	server := clitest.Script(t, weensy, "END\r\n")
	code := clitest.Run([]string{"cli", "--raw", "--server", server}, stdin, &output, &output)
	if code != exit.CodeUnreachable || !strings.Contains(output.String(), "before the end of the input") {
		t.Errorf("exit code %d, output %q", code, output.String())
	}
}

func TestDirectoryAsScript(t *testing.T) {
	t.Parallel()
	weensy, _ := clitest.Open(t)
	says(t, exit.CodeUsage, "is a directory", "txn", "--server", weensy, t.TempDir())
}
