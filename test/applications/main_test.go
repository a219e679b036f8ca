//go:build integration && linux

package applications

import (
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"weensydb/internal/cli"
	"weensydb/internal/testutil"
	"weensydb/internal/testutil/clitest"
)

// full does not follow TEST_LONG, because the soak also sets that while other packages compete for the CPUs.
var full = flag.Bool("full", false, "run every trial at its full size; it needs -parallel 1 and an idle machine")

func TestMain(m *testing.M) { clitest.Main(m, cli.Main, cli.Run) }

// isolate runs the test again in new network, mount and process namespaces, and reports whether this is that run.
// It can use the manual's ports there, and all its processes end with it.
func isolate(t *testing.T) bool {
	const marker = "TEST_ISOLATED"
	if os.Getenv(marker) != "" {
		// The files are in memory, because an fsync on a busy disk can outlast the timeouts of the libraries.
		run(t, "mount -t tmpfs tmpfs /run")
		run(t, "ip link set lo up")
		return true
	}
	t.Parallel()
	testutil.NeedTools(t, "unshare", "nsenter", "ip", "mount")
	unshare := []string{"--user", "--map-root-user", "--net", "--mount", "--pid", "--fork", "--kill-child"}
	if output, err := exec.Command("unshare", append(unshare, "true")...).CombinedOutput(); err != nil {
		testutil.Lacks(t, fmt.Sprintf("unshare with network namespaces (%v: %s)", err, output))
	}
	pattern := "^" + strings.ReplaceAll(t.Name(), "/", "$/^") + "$"
	child := exec.Command("unshare", append(unshare, os.Args[0], "-test.run="+pattern, fmt.Sprint("-full=", *full))...)
	child.Env = append(os.Environ(), marker+"=yes", "TMPDIR=/run")
	child.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	if report := strings.TrimSuffix(testutil.Output(t, child), "PASS\n"); report != "" {
		t.Log(strings.TrimSpace(report))
	}
	return false
}

// run executes a command whose words contain no spaces.
func run(t *testing.T, format string, args ...any) {
	t.Helper()
	words := strings.Fields(fmt.Sprintf(format, args...))
	testutil.Output(t, exec.Command(words[0], words[1:]...))
}

// await is like testutil.Eventually for a condition that is expensive to check.
func await(t *testing.T, what string, holds func() bool) {
	t.Helper()
	testutil.Eventually(t, what, func() bool {
		time.Sleep(50 * time.Millisecond)
		return holds()
	})
}

// A daemon is a command that can be started repeatedly.
type daemon struct {
	t       *testing.T
	name    string
	words   []string
	dir     string // where it runs
	env     []string
	systemd *clitest.Systemd // or nil
	log     *os.File
	cmd     *exec.Cmd // nil unless it runs
}

// newDaemon does not start a process. If the test fails, it prints the end of the daemon's log.
func newDaemon(t *testing.T, name string, words ...string) *daemon {
	d := &daemon{t: t, name: name, words: words, dir: t.TempDir()}
	var err error
	d.log, err = os.Create(filepath.Join(t.TempDir(), "log"))
	testutil.Must(t, err)
	t.Cleanup(func() {
		d.kill()
		d.log.Close()
		if t.Failed() {
			text, _ := os.ReadFile(d.log.Name()) // the test has failed already
			fmt.Fprintf(t.Output(), "end of the log of %s:\n%s\n", name, text[max(0, len(text)-4000):])
		}
	})
	return d
}

func (d *daemon) start() {
	d.t.Helper()
	if d.systemd != nil {
		d.systemd.Launch(d.startCommand, d.words...)
	} else {
		d.startCommand(exec.Command(d.words[0], d.words[1:]...))
	}
}

func (d *daemon) startCommand(cmd *exec.Cmd) {
	d.t.Helper()
	cmd.Dir = d.dir
	cmd.Env = append(append(os.Environ(), clitest.AsProgram+"=yes"), d.env...)
	cmd.Stdout, cmd.Stderr = d.log, d.log
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	testutil.Must(d.t, cmd.Start())
	d.cmd = cmd
}

func (d *daemon) signal(s syscall.Signal) {
	d.t.Helper()
	testutil.Must(d.t, d.cmd.Process.Signal(s))
}

// stop requires a clean exit.
func (d *daemon) stop() {
	d.t.Helper()
	d.signal(syscall.SIGTERM)
	exited := make(chan error, 1)
	go func(cmd *exec.Cmd) { exited <- cmd.Wait() }(d.cmd)
	d.cmd = nil
	testutil.Must(d.t, testutil.Receive(d.t, "the exit of "+d.name, exited))
}

// kill also ends the daemon's workers.
func (d *daemon) kill() {
	if d.cmd != nil {
		syscall.Kill(-d.cmd.Process.Pid, syscall.SIGKILL) // fails if they have ended
		d.cmd.Wait()                                      // its error is the signal
		d.cmd = nil
	}
}
