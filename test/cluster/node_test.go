//go:build integration && linux

package cluster

import (
	"flag"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"weensydb/internal/testutil"
	"weensydb/internal/testutil/clitest"
)

// memory is every node's limit. It makes log segments 4 MiB long.
const memory = 32 << 20

var program = flag.String("program", "", "the command that runs the nodes, such as an emulator and a build for it")

// A node is a data directory and addresses, which successive processes use.
type node struct {
	t                    *testing.T
	name, dir, log, key  string
	peer, memcache, http string
	flags                []string // added to every start

	running bool // a process should be running
	cmd     *exec.Cmd
	exited  chan struct{}
	logged  int // bytes in log before the last start
}

var check = testutil.Must

// newNode does not start a process. If the test fails, it prints the end of the node's log.
func newNode(t *testing.T, name, key string) *node {
	root := t.TempDir()
	n := &node{
		t: t, name: name, dir: filepath.Join(root, "data"), log: filepath.Join(root, "log"), key: key,
		peer: testutil.ReserveAddr(t), memcache: testutil.ReserveAddr(t), http: testutil.ReserveAddr(t),
	}
	t.Cleanup(func() {
		if t.Failed() {
			lines := strings.Split(n.output(), "\n")
			// Not t.Log: the summary of a CI run repeats the last messages, which must be the cause.
			fmt.Fprintf(t.Output(), "end of the log of %s:\n%s\n", name, strings.Join(lines[max(0, len(lines)-100):], "\n"))
		}
	})
	return n
}

func (n *node) peerFlags() []string {
	flags := []string{"--dir", n.dir, "--memory", fmt.Sprint(memory)}
	if n.key == "" { // a single node
		return flags
	}
	return append(flags, "--cluster", n.peer, "--cluster-key", n.key)
}

// found makes the directory the first node of a new cluster.
func (n *node) found(flags ...string) {
	n.t.Helper()
	testutil.Output(n.t, n.command(slices.Concat([]string{"cluster", "init"}, n.peerFlags(), flags)...))
}

func (n *node) command(args ...string) *exec.Cmd {
	words := []string{os.Args[0]}
	if *program != "" {
		words = strings.Fields(*program)
	}
	cmd := exec.Command(words[0], append(words[1:], args...)...)
	cmd.Env = append(os.Environ(), clitest.AsProgram+"=yes")
	return cmd
}

func (n *node) start(flags ...string) {
	n.t.Helper()
	log, err := os.OpenFile(n.log, os.O_WRONLY|os.O_CREATE|os.O_APPEND, 0o600)
	check(n.t, err)
	defer log.Close()
	n.logged = len(n.output())
	args := append([]string{"serve", "--weensy=", "--memcache", n.memcache, "--http", n.http, "--log-format", "json"}, n.peerFlags()...)
	cmd, exited := n.command(append(append(args, n.flags...), flags...)...), make(chan struct{})
	cmd.Stderr, cmd.SysProcAttr = log, &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	check(n.t, cmd.Start())
	n.cmd, n.exited = cmd, exited
	n.running = true
	go func() {
		cmd.Wait() // its error is the exit code
		close(exited)
	}()
	n.t.Cleanup(func() {
		cmd.Process.Kill() // fails if it has ended
		<-exited
	})
}

func (n *node) output() string {
	text, _ := os.ReadFile(n.log) // it is missing before the first start
	return string(text)
}

// crashed reports whether a process that should be running has ended.
func (n *node) crashed() bool {
	select {
	case <-n.exited:
		return n.running
	default:
		return false
	}
}

func (n *node) signal(s syscall.Signal) {
	n.t.Helper()
	if err := n.cmd.Process.Signal(s); err != nil {
		n.t.Fatalf("%s: %v: %v", n.name, s, err)
	}
}

// wait returns the exit code of the process, and what it has logged.
func (n *node) wait() (code int, output string) {
	n.t.Helper()
	select {
	case <-n.exited:
	case <-time.After(testutil.Timeout):
		n.signal(syscall.SIGABRT) // for its stacks
		<-n.exited
		n.t.Fatalf("%s does not exit:\n%s", n.name, n.output()[n.logged:])
	}
	n.running = false
	output = n.output()[n.logged:]
	if strings.Contains(output, "DATA RACE") || strings.Contains(output, "\ngoroutine ") {
		n.t.Fatalf("%s has crashed:\n%s", n.name, output)
	}
	return n.cmd.ProcessState.ExitCode(), output
}

func (n *node) kill() {
	n.t.Helper()
	n.signal(syscall.SIGKILL)
	n.wait()
}

// stop waits for the end of the start first: a signal during recovery makes the exit code 1,
// and the cluster port answers before recovery ends.
func (n *node) stop() {
	n.t.Helper()
	testutil.Eventually(n.t, n.name+" has started", func() bool {
		return n.crashed() || strings.Contains(n.output()[n.logged:], `"msg":"started"`)
	})
	n.signal(syscall.SIGTERM)
	if code, _ := n.wait(); code != 0 {
		n.t.Fatalf("%s exits with code %d after SIGTERM", n.name, code)
	}
}

// refuses starts the node and expects it to exit with an error that has all the given parts.
func (n *node) refuses(flags []string, parts ...string) {
	n.t.Helper()
	n.start(flags...)
	code, output := n.wait()
	for _, part := range parts {
		if code <= 0 || !strings.Contains(output, part) {
			n.t.Fatalf("%s exits with code %d, want an error with %q:\n%s", n.name, code, part, output)
		}
	}
}

var web = http.Client{Timeout: testutil.Timeout, Transport: new(http.Transport)}

// get returns the status and the body of an HTTP endpoint, or 0 if the node does not answer.
func (n *node) get(path string) (status int, body string) {
	response, err := web.Get("http://" + n.http + path)
	if err != nil {
		return 0, ""
	}
	defer response.Body.Close()
	text, err := io.ReadAll(response.Body)
	if err != nil {
		return 0, ""
	}
	return response.StatusCode, string(text)
}

func (n *node) ready() bool {
	status, _ := n.get("/readyz")
	return status == http.StatusOK
}

func (n *node) leads() bool {
	return n.ready() && n.metric(`weensydb_cluster_role{role="leader"}`) == "1"
}

// metric returns the value of a series, or "".
func (n *node) metric(series string) string {
	_, metrics := n.get("/metrics")
	_, rest, _ := strings.Cut(metrics, "\n"+series+" ")
	value, _, _ := strings.Cut(rest, "\n")
	return value
}

// store sets a key.
func (n *node) store(key, value string) {
	n.t.Helper()
	if reply := n.ask(fmt.Sprintf("set %s 0 0 %d\r\n%s\r\n", key, len(value), value)); reply != "STORED\r\n" {
		n.t.Fatalf("%s replies %q to a set", n.name, reply)
	}
}
