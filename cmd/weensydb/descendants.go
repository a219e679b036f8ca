package main

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"syscall"
)

// descendants returns the processes that some have started, those that these have, and so on,
// parents first. Only Linux tells; and one whose parent has ended is nobody's.
func descendants(of ...*os.Process) (all []*os.Process) {
	children := map[int][]int{}
	files, _ := filepath.Glob("/proc/[0-9]*/stat")
	for _, file := range files {
		stat, _ := os.ReadFile(file) // PID (any name) STATE PARENT ...; or it has just ended
		var pid, parent int
		var state string
		fmt.Sscan(string(stat), &pid)
		if _, err := fmt.Sscan(string(stat[bytes.LastIndexByte(stat, ')')+1:]), &state, &parent); err == nil {
			children[parent] = append(children[parent], pid)
		}
	}
	var next []int
	for _, p := range of {
		if p.Signal(syscall.Signal(0)) == nil { // or its number may be another's by now
			next = append(next, children[p.Pid]...)
		}
	}
	for ; len(next) > 0; next = append(next[1:], children[next[0]]...) {
		if p, err := os.FindProcess(next[0]); err == nil {
			all = append(all, p)
		}
	}
	return all
}
