package clitest

import (
	"bufio"
	"io"
	"os"
	"os/exec"
	"regexp"
	"runtime"
	"strings"
	"testing"
	"time"

	"weensydb/internal/testutil"
)

// NeedShell skips the test if there is no POSIX shell, and lets scripts run the program
// as $weensydb.
func NeedShell(t *testing.T) {
	t.Helper()
	if runtime.GOOS == "windows" {
		t.Skip("Windows has no POSIX shell")
	}
	self, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	t.Setenv("weensydb", self)
	t.Setenv(AsProgram, "yes")
}

// ChildStep is a command line, an optional shell script to run as its child, and the
// expected result.
type ChildStep struct {
	Args, Script string
	Code         int
	Stdout       string // a pattern for the whole
	Stderr       string // a part of it
}

// Play runs the steps in order and checks their results.
func Play(t *testing.T, steps []ChildStep) {
	t.Helper()
	for _, step := range steps {
		args := strings.Fields(step.Args)
		if step.Script != "" {
			args = append(args, "--", "sh", "-c", step.Script)
		}
		o := Invoke(t, "", args...)
		if o.Code != step.Code || !regexp.MustCompile("^"+step.Stdout+"$").MatchString(o.Stdout) || !strings.Contains(o.Stderr, step.Stderr) {
			t.Errorf("%s %s: %+v, want %+v", step.Args, step.Script, o, step)
		}
	}
}

// Child is the program running as a separate process.
type Child struct {
	T      *testing.T
	Cmd    *exec.Cmd
	pipe   *os.File
	stderr *bufio.Reader   // of pipe
	seen   strings.Builder // of stderr
}

// Start runs the program with args in a temporary directory. It is killed when the test
// ends.
func Start(t *testing.T, args ...string) *Child {
	t.Helper()
	return StartAs(t, exec.Command(os.Args[0], args...))
}

// StartAs is Start for a prepared command.
func StartAs(t *testing.T, cmd *exec.Cmd) *Child {
	t.Helper()
	c := &Child{T: t, Cmd: cmd}
	c.Cmd.Env = append(os.Environ(), AsProgram+"=yes")
	c.Cmd.Dir = t.TempDir() // in which its own directory is made
	stderr, input, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	c.Cmd.Stderr = input
	err = c.Cmd.Start()
	input.Close()
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		c.Cmd.Process.Kill() // fails if it has ended, as it should have
		c.Cmd.Process.Wait() // Windows cannot remove the files and the directory of a running process
		stderr.Close()
	})
	if err := stderr.SetReadDeadline(time.Now().Add(testutil.Timeout)); err != nil && runtime.GOOS != "windows" {
		t.Fatal(err)
	}
	c.pipe, c.stderr = stderr, bufio.NewReader(stderr)
	return c
}

// Expect reads standard error up to a line that matches, and returns the last group.
func (c *Child) Expect(pattern string) string {
	c.T.Helper()
	re := regexp.MustCompile(pattern)
	c.pipe.SetReadDeadline(time.Now().Add(testutil.Timeout))
	for {
		line, err := c.stderr.ReadString('\n')
		c.seen.WriteString(line)
		if found := re.FindStringSubmatch(strings.TrimRight(line, "\r\n")); found != nil {
			return found[len(found)-1]
		}
		if err != nil {
			c.T.Fatalf("%q did not come (%v):\n%s", pattern, err, c.seen.String())
		}
	}
}

// Exit waits for the process and returns its exit code and all of its standard error.
func (c *Child) Exit() (int, string) {
	c.T.Helper()
	c.pipe.SetReadDeadline(time.Now().Add(testutil.Timeout))
	if _, err := io.Copy(&c.seen, c.stderr); err != nil {
		c.T.Fatalf("it does not end: %v\n%s", err, c.seen.String())
	}
	c.Cmd.Wait() // its error is the exit code
	return c.Cmd.ProcessState.ExitCode(), c.seen.String()
}

// Signal sends a signal to the process.
func (c *Child) Signal(s os.Signal) {
	c.T.Helper()
	if err := c.Cmd.Process.Signal(s); err != nil {
		c.T.Fatal(err)
	}
}
