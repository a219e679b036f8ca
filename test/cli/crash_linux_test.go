package cli

import (
	"os"
	"os/exec"
	"strings"
	"sync"
	"syscall"
	"testing"

	"golang.org/x/sys/unix"

	"weensydb/internal/testutil/clitest"
)

// faultVariable names the fault that the program suffers when its standard input ends.
const faultVariable = "TEST_FAULT"

func init() {
	fault := os.Getenv(faultVariable)
	if fault == "" {
		return
	}
	go func() {
		os.Stdin.Read(make([]byte, 1))
		switch fault {
		case "nil":
			var missing *os.ProcAttr
			missing.Dir = fault
		case "unlock":
			var unlocked sync.Mutex
			unlocked.Unlock()
		}
	}()
}

// A crashable is a running service that can be made to crash.
type crashable struct {
	*clitest.Child
	stdin *os.File
}

// startCrashable runs the shell commands in prepare, and then a service. It returns once the service works.
func startCrashable(t *testing.T, service, prepare string) crashable {
	args := []string{"serve", "--memory=16M", "--weensy=127.0.0.1:0", "--memcache=", "--http="}
	ready := `process \d+;`
	switch service {
	case "memcached":
		args = []string{"memcached", "-l", "127.0.0.1", "-p", "-1", "-m", "16"}
	case "archiver":
		server, _ := clitest.Open(t)
		args = []string{"archive", "run", "archive", "--server", server}
		ready = "stored a base"
	}
	script := "unset GOTRACEBACK; " + prepare + `; exec "$0" "$@"`
	cmd := exec.Command("sh", append([]string{"-ec", script, os.Args[0]}, args...)...)
	r, w, err := os.Pipe()
	check(t, err)
	defer r.Close()
	t.Cleanup(func() { w.Close() })
	cmd.Stdin = r
	c := clitest.StartAs(t, cmd)
	c.Expect(ready)
	return crashable{c, w}
}

// expectAbort waits until the process has printed reason and its stacks, and has aborted without a core dump.
func (c crashable) expectAbort(reason string) {
	c.T.Helper()
	_, stderr := c.Exit()
	status := c.Cmd.ProcessState.Sys().(syscall.WaitStatus)
	if status.Signal() != syscall.SIGABRT || status.CoreDump() {
		c.T.Errorf("the process ended with %q, want SIGABRT without a core dump", c.Cmd.ProcessState)
	}
	if !strings.Contains(stderr, reason) || !strings.Contains(stderr, "\ngoroutine 1 ") {
		c.T.Errorf("standard error lacks %q or the stacks:\n%.2000s", reason, stderr)
	}
}

// allowCoreDumps is a shell command.
const allowCoreDumps = "ulimit -Sc $(ulimit -Hc)"

// TestCrashAborts checks that no crash looks like a configuration error, after which systemd restarts nothing.
func TestCrashAborts(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		name, service, prepare string
		signal                 syscall.Signal
		reason                 string
	}{
		{"panic", "serve", "export TEST_FAULT=nil", 0, "nil pointer dereference"},
		{"panic", "memcached", "export TEST_FAULT=nil", 0, "nil pointer dereference"},
		{"panic", "archiver", "export TEST_FAULT=nil", 0, "nil pointer dereference"},
		{"fatal error", "serve", "export TEST_FAULT=unlock", 0, "unlock of unlocked mutex"},
		{"GOTRACEBACK", "serve", "export TEST_FAULT=nil GOTRACEBACK=single", 0, "nil pointer dereference"},
		{"hard limit of 0", "serve", "export TEST_FAULT=nil; ulimit -c 0", 0, "nil pointer dereference"},
		{"SIGABRT", "serve", "true", syscall.SIGABRT, "received signal: aborted"},
		{"SIGSEGV", "serve", "true", syscall.SIGSEGV, "received signal: segmentation fault"},
		{"SIGILL", "archiver", "true", syscall.SIGILL, "illegal instruction"},
	} {
		t.Run(c.service+"/"+c.name, func(t *testing.T) {
			t.Parallel()
			service := startCrashable(t, c.service, allowCoreDumps+"; "+c.prepare)
			if c.signal != 0 {
				service.Signal(c.signal)
			}
			service.stdin.Close()
			service.expectAbort(c.reason)
		})
	}
}

func TestCoreDumpOnRequest(t *testing.T) {
	t.Parallel()
	service := startCrashable(t, "serve", allowCoreDumps+"; export GOTRACEBACK=crash")
	var limit unix.Rlimit
	check(t, unix.Prlimit(service.Cmd.Process.Pid, unix.RLIMIT_CORE, nil, &limit))
	if limit.Cur != limit.Max {
		t.Errorf("with GOTRACEBACK=crash, the limit of core files has changed from %d to %d", limit.Max, limit.Cur)
	}
}
