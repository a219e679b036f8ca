//go:build linux

// Package slow simulates a disk with a slow fsync or a limited throughput, and a network with a delay, for benchmarks.
//
// Each runs in a helper process, so that the benchmark's goroutines and garbage collector do not
// delay it. The helper is the calling program, which must call Main first.
package slow

import (
	"bufio"
	"cmp"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"os/exec"
	"strings"
	"syscall"
	"time"

	"github.com/prometheus/procfs"
	"golang.org/x/sys/unix"
)

// helperVariable is the environment variable that holds a helper's config, as JSON.
const helperVariable = "WEENSY_BENCH_HELPER"

type config struct {
	Delay        time.Duration // the minimum duration of an fsync, or the one-way delay
	Bandwidth    int64         // of a disk, in bytes per second; 0 is unlimited
	Below, Mount string        // empty for a network
}

// Main returns at once, unless this process is a helper. A helper serves until its standard input
// ends, and exits.
func Main() {
	encoded := os.Getenv(helperVariable)
	if encoded == "" {
		return
	}
	if err := serve(encoded); err != nil {
		fmt.Fprintln(os.Stderr, "slow:", err)
		os.Exit(1)
	}
	os.Exit(0)
}

func serve(encoded string) error {
	var c config
	if err := json.Unmarshal([]byte(encoded), &c); err != nil {
		return err
	}
	if c.Mount != "" {
		return serveDisk(c)
	}
	return serveNetwork(c.Delay)
}

// A helper is a process that answers each line of its standard input with one line.
type helper struct {
	cmd    *exec.Cmd
	stdin  io.WriteCloser
	stdout *bufio.Reader
}

func startHelper(c config) (*helper, error) {
	program, err := os.Executable()
	if err != nil {
		return nil, err
	}
	encoded, err := json.Marshal(c)
	if err != nil {
		return nil, err
	}
	h := &helper{cmd: exec.Command(program)}
	h.cmd.Env = append(os.Environ(), helperVariable+"="+string(encoded))
	h.cmd.Stderr = os.Stderr
	h.cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true} // an interrupt ends the servers first
	if h.stdin, err = h.cmd.StdinPipe(); err != nil {
		return nil, err
	}
	out, err := h.cmd.StdoutPipe()
	if err != nil {
		return nil, err
	}
	h.stdout = bufio.NewReader(out)
	return h, h.cmd.Start()
}

func (h *helper) ask(question string) (string, error) {
	if _, err := fmt.Fprintln(h.stdin, question); err != nil {
		return "", err
	}
	line, err := h.stdout.ReadString('\n')
	return strings.TrimSpace(line), err
}

// Prioritize gives the helper a real-time priority, which needs root. Otherwise it waits for a CPU
// like any process, and busy servers lengthen its delays.
func (h *helper) Prioritize() error {
	threads, err := procfs.AllThreads(h.PID())
	for _, thread := range threads {
		attributes := unix.SchedAttr{Policy: unix.SCHED_RR, Priority: 1}
		err = cmp.Or(err, unix.SchedSetAttr(thread.PID, &attributes, 0))
	}
	return err
}

// PID returns the ID of the helper process.
func (h *helper) PID() int { return h.cmd.Process.Pid }

// Close ends the helper process.
func (h *helper) Close() {
	h.stdin.Close()
	h.cmd.Wait() // it has printed its error
}
