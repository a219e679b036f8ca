//go:build unix

package memcached

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"syscall"

	"golang.org/x/sys/unix"

	"weensydb/internal/cli/exit"
	"weensydb/internal/cli/session"
)

// Go cannot fork, so -d starts the program again in a new session. The child shares the
// parent's standard error until it listens, and then writes a byte to a pipe.
const (
	daemonVariable = "_WEENSYDB_DAEMON" // set in the child
	readyFD        = 3                  // the pipe, in the child
)

// startDaemon starts the child. It succeeds once the child listens, and otherwise returns the
// child's exit status.
func startDaemon(s *session.Session) error {
	self, err := executable()
	if err != nil {
		return fmt.Errorf("-d: %w", err)
	}
	ready, childEnd, err := os.Pipe()
	if err != nil {
		return fmt.Errorf("-d: %w", err)
	}
	defer ready.Close()
	child := &exec.Cmd{
		Path: self, Args: os.Args, Env: append(os.Environ(), daemonVariable+"=1"),
		Stderr: s.Stderr, ExtraFiles: []*os.File{childEnd}, SysProcAttr: &syscall.SysProcAttr{Setsid: true},
	}
	err = child.Start()
	childEnd.Close()
	if err != nil {
		return fmt.Errorf("-d: %w", err)
	}
	if n, _ := ready.Read(make([]byte, 1)); n == 1 {
		return nil
	}
	err = child.Wait()
	if code := child.ProcessState.ExitCode(); code > 0 {
		return &exit.Failure{Code: code} // the child has reported why
	}
	return fmt.Errorf("-d: the server ended before it listened: %v", err)
}

// executable prefers the path by which the program was started, so that a link named
// memcached gives the child that process name too.
func executable() (string, error) {
	self, err := os.Executable()
	if err != nil {
		return "", err
	}
	if link, err := exec.LookPath(os.Args[0]); err == nil {
		a, _ := os.Stat(link)
		if b, _ := os.Stat(self); os.SameFile(a, b) {
			return link, nil
		}
	}
	return self, nil
}

// A parent is the process that waits in startDaemon.
type parent struct {
	ready *os.File
	log   *os.File // replaces standard error; nil keeps it
}

// daemonParent returns the parent if startDaemon has started this process.
func daemonParent() *parent {
	if os.Getenv(daemonVariable) == "" {
		return nil
	}
	return &parent{ready: os.NewFile(readyFD, "ready")}
}

// chooseLog opens the later destination of the log, while the process may still be root.
func (p *parent) chooseLog(logFile string, verbose bool) (err error) {
	if logFile == "" && verbose {
		return nil
	}
	if p.log, err = os.OpenFile(cmp.Or(logFile, os.DevNull), os.O_WRONLY|os.O_APPEND|os.O_CREATE, 0o640); err != nil {
		return exit.Misused("logfile: %w", err)
	}
	return nil
}

// release redirects standard error and lets the parent exit.
func (p *parent) release() (err error) {
	if p.log != nil {
		err = errors.Join(unix.Dup2(int(p.log.Fd()), unix.Stderr), p.log.Close())
	}
	p.ready.Write([]byte{0}) // fails only if nobody waits
	return errors.Join(err, p.ready.Close())
}
