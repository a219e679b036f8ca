package testutil

import (
	"bufio"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"os/exec"
	"strings"
	"testing"
	"time"
)

// A Role is a program that a test binary can run instead of its tests, in a child
// process. Its value names the environment variable that carries a T to it as JSON.
type Role[T any] string

// Main belongs in TestMain. In a process started by Command, it calls run and exits;
// otherwise it returns.
func (r Role[T]) Main(run func(T) error) {
	text := os.Getenv(string(r))
	if text == "" {
		return
	}
	var arg T
	err := json.Unmarshal([]byte(text), &arg)
	if err == nil {
		err = run(arg)
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
	os.Exit(0)
}

// Command returns a command that runs the role with arg, and shares the test's standard error.
func (r Role[T]) Command(arg T) *exec.Cmd {
	text, err := json.Marshal(arg)
	if err != nil {
		panic(err)
	}
	self, err := os.Executable()
	cmd := exec.Command(self)
	if err != nil {
		cmd.Err = err
	}
	cmd.Env = append(os.Environ(), string(r)+"="+string(text))
	cmd.Stderr = os.Stderr
	return cmd
}

// Start starts the role with arg. The child is killed at the end of the test.
func (r Role[T]) Start(t testing.TB, arg T) *Child {
	t.Helper()
	c, err := StartChild(r.Command(arg))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(c.Kill)
	return c
}

// A Child is a running process. Its standard input stays open until Stop or until the
// test binary dies, so a child that exits at the end of its input is never left behind.
type Child struct {
	Process *os.Process
	Stdin   io.WriteCloser

	cmd    *exec.Cmd
	stdout *bufio.Reader
}

// StartChild starts cmd with pipes for its standard input and output.
func StartChild(cmd *exec.Cmd) (*Child, error) {
	stdin, err := cmd.StdinPipe()
	if err != nil {
		return nil, err
	}
	stdout, err := cmd.StdoutPipe()
	if err != nil {
		return nil, err
	}
	if err := cmd.Start(); err != nil {
		return nil, err
	}
	return &Child{Process: cmd.Process, Stdin: stdin, cmd: cmd, stdout: bufio.NewReader(stdout)}, nil
}

// watchdog kills the child unless it is stopped in time. A child's step may itself
// include a wait of up to Timeout.
func (c *Child) watchdog() *time.Timer {
	return time.AfterFunc(2*Timeout, func() { c.Process.Kill() })
}

// ReadLine returns the next line of output. A child that stays silent is killed.
func (c *Child) ReadLine() (string, error) {
	defer c.watchdog().Stop()
	line, err := c.stdout.ReadString('\n')
	return strings.TrimSuffix(line, "\n"), err
}

// Expect ends the test unless the next line of output is want.
func (c *Child) Expect(t testing.TB, want string) {
	t.Helper()
	if line, err := c.ReadLine(); err != nil || line != want {
		t.Fatalf("the child printed %q (%v), want %q", line, err, want)
	}
}

// Stop closes the child's input and waits for its exit. A child that hangs is killed.
func (c *Child) Stop() error {
	defer c.watchdog().Stop()
	c.Stdin.Close()
	return c.cmd.Wait()
}

// Kill sends SIGKILL and waits for the exit. It does nothing after Stop or Kill.
func (c *Child) Kill() {
	c.Process.Kill()
	c.cmd.Wait() // its error is the signal
}
