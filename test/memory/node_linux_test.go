//go:build integration

package memory

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"weensydb/internal/testutil"
	"weensydb/internal/testutil/clitest"
)

// patience is how long the test waits for a node. Nothing is measured by it.
const patience = testutil.Timeout

// A node is a server process.
type node struct {
	t                    *testing.T
	name, root           string
	peer, memcache, http string
	cmd                  *exec.Cmd

	mapped int // bytes of files that were resident at resetPeak
}

func newNode(t *testing.T, name string) *node {
	return &node{
		t: t, name: name, root: t.TempDir(),
		peer: testutil.ReserveAddr(t), memcache: testutil.ReserveAddr(t), http: testutil.ReserveAddr(t),
	}
}

// command returns a command for the directory of n.
func (n *node) command(args ...string) *exec.Cmd {
	args = append(args, "--dir", filepath.Join(n.root, "data"), "--memory", fmt.Sprint(*memoryMiB<<20))
	return programCommand(args...)
}

// programCommand returns a command of the server under test. The Go runtime gets its default settings.
func programCommand(args ...string) *exec.Cmd {
	cmd := exec.Command(*program, args...)
	cmd.Env = append(os.Environ(), clitest.AsProgram+"=yes", "GOMEMLIMIT=", "GOGC=")
	cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	return cmd
}

// start returns when the node is ready. Its timeouts are long, so that none ends a load early or
// fails a healthy client on a busy machine.
func (n *node) start(flags ...string) {
	args := []string{"serve", "--weensy=", "--memcache", n.memcache, "--http", n.http, "--pprof", "--request-timeout=1h", "--write-timeout=1h"}
	cmd := n.command(slices.Concat(args, flags)...)
	// An older -program would reject the flag.
	cmd.Env = append(cmd.Env, "WEENSYDB_QUOTA_FILE="+testutil.TempFile(n.t, unusedQuotas()))
	n.launch(cmd)
}

// unusedQuotas returns the quota file with the longest reply to "stats quotas".
func unusedQuotas() (text string) {
	for i := range 256 {
		text += fmt.Sprintf("%s%03d 1K\n", strings.Repeat("%", 247), i)
	}
	return text
}

// launch starts a server with the addresses of n, and returns when it is ready.
func (n *node) launch(cmd *exec.Cmd) {
	log, err := os.Create(filepath.Join(n.root, "log"))
	testutil.Must(n.t, err)
	defer log.Close()
	n.cmd = cmd
	n.cmd.Stderr = log
	testutil.Must(n.t, n.cmd.Start())
	n.t.Cleanup(n.stop)
	n.must(await(func() error {
		_, err := n.get("/readyz")
		return err
	}))
}

func (n *node) stop() {
	n.cmd.Process.Kill() // fails if it has ended
	n.cmd.Wait()
}

// must ends the test on an error, and shows the end of the node's log.
func (n *node) must(err error) {
	n.t.Helper()
	if err != nil {
		log, _ := os.ReadFile(filepath.Join(n.root, "log"))
		n.t.Fatalf("the %s: %v\n%s", n.name, err, log[max(0, len(log)-4000):])
	}
}

// await polls until check succeeds, or returns its last error.
func await(check func() error) error {
	deadline := time.Now().Add(patience)
	for pause := time.Millisecond; ; pause = min(2*pause, 20*time.Millisecond) {
		err := check()
		if err == nil || time.Now().After(deadline) {
			return err
		}
		time.Sleep(pause)
	}
}

var web = http.Client{Timeout: patience, Transport: &http.Transport{DisableKeepAlives: true}}

func (n *node) get(path string) ([]byte, error) {
	response, err := web.Get("http://" + n.http + path)
	if err != nil {
		return nil, err
	}
	defer response.Body.Close()
	if response.StatusCode != http.StatusOK {
		return nil, errors.New(response.Status)
	}
	return io.ReadAll(response.Body)
}

// ask sends requests of the memcached protocol, and returns the lines of their replies.
func (n *node) ask(script ...string) (lines []string, err error) {
	conn, err := net.Dial("tcp", n.memcache)
	if err != nil {
		return nil, err
	}
	defer conn.Close()
	conn.SetDeadline(time.Now().Add(patience))
	go func() {
		for _, part := range append(script, "mn\r\n") {
			io.WriteString(conn, part) // after an error, the read fails too
		}
	}()
	for replies := bufio.NewReader(conn); ; {
		line, err := replies.ReadString('\n')
		if err != nil || line == "MN\r\n" {
			return lines, err
		}
		lines = append(lines, strings.TrimSpace(line))
	}
}

// numbers returns the number after prefix in each of the lines that have it.
func numbers(lines []string, prefix string) (all []int) {
	for _, line := range lines {
		if rest, ok := strings.CutPrefix(line, prefix); ok {
			var number int
			fmt.Sscan(rest, &number)
			all = append(all, number)
		}
	}
	return all
}

// awaitIdle waits until the node has no client but the healthy one, and its buffer budget is unused.
func (n *node) awaitIdle() error {
	spareBuffers := runtime.GOMAXPROCS(0) * 128 << 10 // each event loop keeps some
	return await(func() error {
		stats, err := n.ask("stats\r\n")
		if err != nil {
			return fmt.Errorf("the %s: %w", n.name, err)
		}
		idle := map[string]int{"curr_connections": 2, "buffer_bytes": spareBuffers, "buffer_waiters": 0}
		for name, most := range idle {
			if got := numbers(stats, "STAT "+name+" "); len(got) != 1 || got[0] > most {
				return fmt.Errorf("after the clients have left, the %s has %s %v", n.name, name, got)
			}
		}
		return nil
	})
}

// status returns a size from /proc/PID/status, in bytes.
func (n *node) status(field string) int {
	text, err := os.ReadFile(fmt.Sprintf("/proc/%d/status", n.cmd.Process.Pid))
	n.must(err)
	found := numbers(strings.Split(string(text), "\n"), field+":")
	if len(found) == 0 {
		n.must(errors.New("the process has ended"))
	}
	return found[0] << 10
}

// resetPeak starts a measurement. The kernel records the peak, so none is missed. First the
// node must get within bound, which takes a garbage collection if the last load had a higher one.
func (n *node) resetPeak(bound int) {
	n.must(await(func() error {
		used := n.status("RssAnon")
		if used <= bound {
			return nil
		}
		_, err := n.get("/debug/pprof/heap?gc=1")
		return errors.Join(err, fmt.Errorf("it uses %d MiB without a load", used>>20))
	}))
	const resetHighWaterMark = "5"
	n.must(os.WriteFile(fmt.Sprintf("/proc/%d/clear_refs", n.cmd.Process.Pid), []byte(resetHighWaterMark), 0))
	n.mapped = n.status("RssFile")
}

// peak returns the most anonymous memory that the node has had since resetPeak, in bytes.
func (n *node) peak() int { return n.status("VmHWM") - max(n.mapped, n.status("RssFile")) }

// cpuTime reads the clock that clock_getcpuclockid(3) returns for the process.
func (n *node) cpuTime() time.Duration {
	var now unix.Timespec
	n.must(unix.ClockGettime(int32(^n.cmd.Process.Pid<<3|2), &now))
	return time.Duration(now.Nano())
}
