// Package child runs the command after "--" for lock, elect, take and peer, and turns
// its result into an exit code.
package child

import (
	"context"
	"errors"
	"io"
	"os"
	"os/exec"
	"syscall"
	"time"

	"weensydb/internal/cli/exit"
	"weensydb/internal/cli/grammar"
	"weensydb/internal/cli/session"
	"weensydb/internal/cli/supervise"
)

// Need returns a usage error if the command line has no command after "--".
func Need(s *session.Session, usage string) error {
	if len(s.Child) == 0 {
		return exit.Misused("no command to run: weensydb %s%s", usage, grammar.Runs)
	}
	return nil
}

// killAfter is how long a command that is to end may take for it, at most.
const killAfter = 5 * time.Second

// Supervise starts handling signals for Run. The context ends when a signal asks this
// process to exit.
func Supervise(s *session.Session) (ctx context.Context, stop func()) {
	s.Supervisor = supervise.New(killAfter)
	return s.Supervisor.Context(), s.Supervisor.Close
}

// RaiseInterrupt returns err, the result of a command. If SIGINT has arrived while no child was running, it also
// makes this process die by that signal, because only then does a shell leave a loop.
func RaiseInterrupt(s *session.Session, err error) error {
	if !s.Supervisor.Interrupted() || s.ChildStatus.Signal == os.Interrupt {
		return err
	}
	s.ChildStatus = supervise.Status{Code: 128 + int(syscall.SIGINT), Signal: os.Interrupt}
	return &exit.Failure{Code: s.ChildStatus.Code, Err: err}
}

// Run runs the child until its process group is empty, and terminates it if the lease
// ends first. The error carries the child's exit status.
func Run(lease context.Context, s *session.Session, stdin io.Reader, env ...string) error {
	cmd := exec.Command(s.Child[0], s.Child[1:]...)
	cmd.Stdin, cmd.Stdout, cmd.Stderr = stdin, s.Stdout, s.Stderr
	cmd.Env = append(os.Environ(), env...)
	status, err := s.Supervisor.Run(lease, cmd)
	s.ChildStatus = status
	switch {
	case errors.Is(err, context.Canceled):
		return Explain(StartError{err})
	case err != nil:
		errno, _ := errors.AsType[syscall.Errno](err)
		return exit.Misused("%w%s", StartError{err}, startHints[errno])
	case status.Code == exit.CodeOK:
		return nil
	}
	return &exit.Failure{Code: status.Code, Err: status.Err()}
}
