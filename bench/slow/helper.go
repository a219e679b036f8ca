//go:build linux

// Package slow simulates slow disks, networks and CPUs for benchmarks.
//
// Each delay runs in a helper process, so that the benchmark's goroutines and garbage collector do not
// lengthen it. The helper is the calling program, which must call Main first.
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
	"sync"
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
	DataOnly     bool          // Bandwidth applies only to writes, and not to those of zeros
	Below, Mount string        // empty for a network

	Starved []int // process IDs
	Duty    Duty
	Quota   float64 // in cores; it replaces Duty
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
	if c.Quota > 0 {
		return serveQuota(c.Starved, c.Quota)
	}
	if len(c.Starved) > 0 {
		return serveStarvation(c.Starved, c.Duty)
	}
	return serveNetwork(c.Delay)
}

// A helper is a process that answers each line of its standard input with one line.
type helper struct {
	cmd    *exec.Cmd
	asking sync.Mutex // pairs each answer with its question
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
	h.asking.Lock()
	defer h.asking.Unlock()
	if _, err := fmt.Fprintln(h.stdin, question); err != nil {
		return "", err
	}
	line, err := h.stdout.ReadString('\n')
	return strings.TrimSpace(line), err
}

// Prioritize gives the helper a real-time priority, which needs root. Otherwise it waits for a CPU
// like any process, and busy servers lengthen its delays.
func (h *helper) Prioritize() error {
	return schedule(h.PID(), unix.SchedAttr{Policy: unix.SCHED_RR, Priority: 1})
}

// Favor gives a process the highest ordinary priority, which needs root.
func Favor(pid int) error {
	return schedule(pid, unix.SchedAttr{Policy: unix.SCHED_NORMAL, Nice: -20})
}

// schedule sets the scheduling of all threads of a process, including those that start meanwhile.
func schedule(pid int, attributes unix.SchedAttr) error {
	for done := 0; ; {
		threads, err := procfs.AllThreads(pid)
		for _, thread := range threads {
			err = cmp.Or(err, unix.SchedSetAttr(thread.PID, &attributes, 0))
		}
		if err != nil || len(threads) == done {
			return err
		}
		done = len(threads)
	}
}

// PID returns the ID of the helper process.
func (h *helper) PID() int { return h.cmd.Process.Pid }

// Close ends the helper process.
func (h *helper) Close() {
	h.stdin.Close()
	h.cmd.Wait() // it has printed its error
}
