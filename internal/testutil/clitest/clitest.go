// Package clitest runs the weensydb command in tests, in the test process or as a child,
// and provides servers for it to talk to.
package clitest

import (
	"bytes"
	"io"
	"os"
	"runtime/debug"
	"strings"
	"testing"

	"weensydb/internal/testutil"
)

// AsProgram is the environment variable that makes a test binary act as the program.
const AsProgram = "TEST_AS_PROGRAM"

// Main is the TestMain of a package that uses Run, Invoke or Start. Pass it cli.Main
// and cli.Run from an external test package: importing cli here would be a cycle for
// the tests of its subpackages. Children are the test binary itself, so nothing is built.
func Main(m *testing.M, main func(), run func(args []string, stdin io.Reader, stdout, stderr io.Writer) int) {
	if os.Getenv(AsProgram) != "" {
		main()
	}
	Run = run
	for _, entry := range os.Environ() { // what is set on the developer's machine must not decide
		if name, _, _ := strings.Cut(entry, "="); strings.HasPrefix(name, "WEENSYDB_") {
			os.Unsetenv(name)
		}
	}
	// This replaces the default of every command. A test that expects a timeout, or needs more, passes --timeout.
	os.Setenv("WEENSYDB_TIMEOUT", testutil.Timeout.String())
	// With the race detector a process sleeps for a second before it ends, unless it
	// is told not to. These tests end many.
	if os.Getenv("GORACE") == "" {
		os.Setenv("GORACE", "atexit_sleep_ms=0")
	}
	debug.SetGCPercent(400)                           // parsing a command line leaves megabytes of garbage
	state, err := os.MkdirTemp("", "weensydb-state-") // for the records of archivers
	if err != nil {
		panic(err)
	}
	os.Setenv("XDG_STATE_HOME", state)
	code := m.Run()
	os.RemoveAll(state)
	os.Exit(code)
}

// Sample returns all cases, or every fourth if testutil.Quick. They must be independent.
func Sample[T any](cases []T) (some []T) {
	for i, c := range cases {
		if !testutil.Quick() || i%4 == 0 {
			some = append(some, c)
		}
	}
	return some
}

// Outcome is the result of a command line.
type Outcome struct {
	Code           int
	Stdout, Stderr string
}

// Invoke runs a command line in the test process.
func Invoke(t *testing.T, stdin string, args ...string) Outcome {
	t.Helper()
	var stdout, stderr bytes.Buffer
	code := Run(args, strings.NewReader(stdin), &stdout, &stderr)
	return Outcome{code, stdout.String(), stderr.String()}
}

// Succeed is Invoke for a command line that must exit with code 0. It returns standard output.
func Succeed(t *testing.T, stdin string, args ...string) string {
	t.Helper()
	o := Invoke(t, stdin, args...)
	if o.Code != 0 {
		t.Fatalf("%q: exit code %d\n%.200s%s", args, o.Code, o.Stdout, o.Stderr)
	}
	return o.Stdout
}

// Run runs a command line in the test process, on the given streams. Main sets it.
var Run func(args []string, stdin io.Reader, stdout, stderr io.Writer) int
