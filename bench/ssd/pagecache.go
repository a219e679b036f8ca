//go:build linux

package main

import (
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"strconv"
	"sync/atomic"
	"time"

	"golang.org/x/sys/unix"
)

// An evictor keeps a server's file out of the page cache, which would otherwise be extra memory
// for a server with buffered I/O. Pages stay cached for up to evictionInterval, or until they are
// written, which favors that server. The evictor's CPU time works against it. Both are reported.
type evictor struct {
	file *os.File     // nil if the server uses direct I/O
	cpu  atomic.Int64 // nanoseconds
}

const evictionInterval = 10 * time.Millisecond

// newEvictor returns the evictor for a file that the child process pid has open. It disables
// readahead, whose pages would be dropped unused. That setting belongs to the open file, so it
// needs a duplicate of the child's descriptor.
func newEvictor(pid int, path string) (*evictor, error) {
	want, err := os.Stat(path)
	if err != nil {
		return nil, err
	}
	process, err := unix.PidfdOpen(pid, 0)
	if err != nil {
		return nil, os.NewSyscallError("pidfd_open", err)
	}
	defer unix.Close(process)
	e := &evictor{}
	links, _ := filepath.Glob(fmt.Sprintf("/proc/%d/fd/*", pid))
	for _, link := range links {
		if info, err := os.Stat(link); err != nil || !os.SameFile(info, want) {
			continue
		}
		e.file.Close() // of an earlier match, if any
		number, _ := strconv.Atoi(filepath.Base(link))
		fd, err := unix.PidfdGetfd(process, number, 0)
		if err != nil {
			return nil, os.NewSyscallError("pidfd_getfd", err)
		}
		if flags, err := unix.FcntlInt(uintptr(fd), unix.F_GETFL, 0); err == nil && flags&unix.O_DIRECT != 0 {
			return &evictor{}, unix.Close(fd)
		}
		e.file = os.NewFile(uintptr(fd), path)
	}
	if e.file == nil {
		return nil, fmt.Errorf("process %d has not opened %s", pid, path)
	}
	return e, unix.Fadvise(int(e.file.Fd()), 0, 0, unix.FADV_RANDOM)
}

// start evicts pages until stop is called.
func (e *evictor) start() (stop func()) {
	if e.file == nil {
		return func() {}
	}
	done := make(chan struct{})
	go func() {
		runtime.LockOSThread() // for threadTime
		defer runtime.UnlockOSThread()
		for tick := time.Tick(evictionInterval); ; {
			select {
			case <-done:
				return
			case <-tick:
				before := threadTime()
				unix.Fadvise(int(e.file.Fd()), 0, 0, unix.FADV_DONTNEED) // a failure shows in the bytes per read
				e.cpu.Add(threadTime() - before)
			}
		}
	}()
	return func() { done <- struct{}{} }
}

func threadTime() int64 {
	var t unix.Timespec
	unix.ClockGettime(unix.CLOCK_THREAD_CPUTIME_ID, &t)
	return t.Nano()
}
