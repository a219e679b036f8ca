package cli

import (
	"io"
	"net/http"
	"os"
	"strings"
	"testing"

	"weensydb/internal/cli"
	"weensydb/internal/cli/exit"
	"weensydb/internal/testutil"
	"weensydb/internal/testutil/clitest"
	"weensydb/internal/testutil/dbtest"
)

func TestMain(m *testing.M) {
	testutil.TempDirsInMemory()
	testutil.ParallelInPlainRun(8)
	if os.Getenv(clitest.AsProgram) == "" { // a server in a child process keeps the real default
		dbtest.StartAtZero()
	}
	clitest.Main(m, cli.Main, cli.Run)
}

var check = testutil.Must

// says runs a command line, and checks its exit code and a part of its output.
func says(t *testing.T, code int, want string, args ...string) {
	t.Helper()
	if o := clitest.Invoke(t, "", args...); o.Code != code || !strings.Contains(o.Stdout+o.Stderr, want) {
		t.Errorf("%q: %+v, want exit code %d and %q", args, o, code, want)
	}
}

// A commandLine has arguments that are separated by spaces, and what says expects of it.
type commandLine struct {
	args string
	code int
	want string
}

// allSay checks command lines in order. Each one begins with prefix.
func allSay(t *testing.T, prefix string, lines []commandLine) {
	t.Helper()
	for _, c := range lines {
		says(t, c.code, c.want, testutil.Arguments(prefix+" "+c.args)...)
	}
}

// wantCleanExit waits for a process, which must exit with 0.
func wantCleanExit(t *testing.T, c *clitest.Child) {
	t.Helper()
	if code, stderr := c.Exit(); code != exit.CodeOK {
		t.Errorf("exit code %d:\n%s", code, stderr)
	}
}

// fetch returns the body of a reply to GET.
func fetch(t *testing.T, url string) string {
	t.Helper()
	response, err := (&http.Client{Timeout: testutil.Timeout}).Get(url)
	check(t, err)
	defer response.Body.Close()
	body, err := io.ReadAll(response.Body)
	check(t, err)
	return string(body)
}
