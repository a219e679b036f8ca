//go:build linux

package rival

import (
	"bytes"
	"fmt"
	"io"
	"os"
	"os/exec"
	"syscall"

	"github.com/prometheus/procfs"

	"weensydb/internal/base/chans"
)

// A Process is a running server program.
type Process struct {
	cmd    *exec.Cmd
	stderr bytes.Buffer
	exited chan struct{}
}

// Launch starts the program args[0], and copies its standard error to log.
func Launch(args []string, log io.Writer) (*Process, error) {
	p := &Process{cmd: exec.Command(args[0], args[1:]...), exited: make(chan struct{})}
	p.cmd.Stderr = io.MultiWriter(&p.stderr, log)
	if err := p.cmd.Start(); err != nil {
		return nil, err
	}
	go func() {
		p.cmd.Wait() // ProcessState tells how it ended
		close(p.exited)
	}()
	return p, nil
}

// Exited is closed when the process has exited.
func (p *Process) Exited() <-chan struct{} { return p.exited }

// Log waits for the process to exit and returns its standard error.
func (p *Process) Log() string {
	<-p.exited
	return p.stderr.String()
}

// State waits for the process to exit and returns how it ended.
func (p *Process) State() *os.ProcessState {
	<-p.exited
	return p.cmd.ProcessState
}

// HasChildren reports whether the process has a child that it has not waited for.
func (p *Process) HasChildren() bool { return len(p.children()) > 0 }

// PID is that of the process.
func (p *Process) PID() int { return p.cmd.Process.Pid }

// End sends a signal and waits for the end.
func (p *Process) End(signal os.Signal) {
	for _, child := range p.children() { // an orphan would keep writing, and hold standard error open
		syscall.Kill(child, syscall.SIGKILL)
	}
	p.cmd.Process.Signal(signal)
	<-p.exited
}

// signalAll sends a signal to the process, and then to its children, such as one that rewrites a log.
func (p *Process) signalAll(signal syscall.Signal) error {
	err := p.cmd.Process.Signal(signal)
	for _, child := range p.children() {
		syscall.Kill(child, signal) // it may have exited
	}
	return err
}

// children returns their process IDs. Not every kernel has /proc/PID/task/TID/children.
func (p *Process) children() (pids []int) {
	if chans.IsClosed(p.exited) { // its ID may belong to another process
		return nil
	}
	all, _ := procfs.AllProcs()
	for _, process := range all {
		if stat, err := process.Stat(); err == nil && stat.PPID == p.PID() {
			pids = append(pids, process.PID)
		}
	}
	return pids
}

// Anonymous returns the part of the resident memory that the system cannot drop and read again, in bytes.
func (p *Process) Anonymous() (int64, error) {
	process, err := procfs.NewProc(p.PID())
	if err != nil {
		return 0, err
	}
	status, err := process.NewStatus()
	return int64(status.RssAnon), err
}

// Resident returns the server's resident memory and its peak, in bytes.
func (p *Process) Resident() (now, peak int64, err error) {
	process, err := procfs.NewProc(p.PID())
	if err != nil {
		return 0, 0, err
	}
	status, err := process.NewStatus()
	if err == nil && status.VmRSS == 0 { // it has exited, and is not yet reaped
		err = fmt.Errorf("process %d has no resident memory", p.PID())
	}
	return int64(status.VmRSS), int64(status.VmHWM), err
}
