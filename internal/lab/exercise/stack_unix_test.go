//go:build unix

package exercise

import (
	"os"
	"strings"
	"testing"
	"time"

	"weensydb/internal/testutil"
)

// Node 1 loops at line 7, and node 2 blocks at line 8. Each first writes a line, so that the test
// knows when it has got there. In Go, node 3 deadlocks at line 9, which ends the program.
const (
	hangingGo = `package main
import ("syscall"; "time")
type (State struct{}; Body struct{}; Record struct{})
func (n *Node) Start([]Record) {
	println("before")
	switch n.ID {
	case 1: for syscall.Write(1, []byte("\n")); ; { n.CancelTimer("t"); n.effects.Timers = nil }
	case 2: syscall.Write(1, []byte("\n")); time.Sleep(time.Hour)
	case 3: <-make(chan int)
	}
}
func (n *Node) Command(string, int) {}
func (n *Node) Receive(int, string, Body) {}
func (n *Node) Timeout(string) {}
`
	hangingPython = `import itertools, os, threading
from node import Node, run
class Solution(Node):
    def start(self, log):
        print("before")
        if self.id == 1:
            os.write(1, b"\n"); sum(itertools.count())
        os.write(1, b"\n"); threading.Event().wait()
run(Solution)
`
)

func TestHangNamesItsLine(t *testing.T) {
	t.Parallel()
	testutil.NeedTools(t, "go", "python3")
	e := find("lamport")
	for _, c := range []struct {
		language, source, file string
		lines                  []string
	}{
		{"go", hangingGo, "solution.go", []string{":7", ":8", ":9"}},
		{"python", hangingPython, "solution.py", []string{":7", ":8"}},
	} {
		dir := t.TempDir()
		file, err := e.WriteSkeleton(dir, c.language)
		check(t, err)
		check(t, os.WriteFile(file, []byte(c.source), 0o666))
		program := build(t, dir)
		for i, line := range c.lines {
			process, err := program.start(t.Context())
			check(t, err)
			event := e.encode(input{node: i + 1, kind: "start", state: "{}"})
			_, p := process.exchange(event)
			if p == nil {
				process.Timeout = time.Millisecond
				_, p = process.exchange(event)
			}
			stderr := process.stop()
			if p == nil || p.Verdict != Hangs || !strings.HasSuffix(p.Reason, " at "+c.file+line) || stderr != "before\n" {
				t.Errorf("got %v and standard error %q, want %s%s", p, stderr, c.file, line)
			}
		}
	}
}
