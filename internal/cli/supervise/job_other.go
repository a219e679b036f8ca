//go:build !unix

package supervise

import (
	"context"
	"os"
	"os/exec"
	"os/signal"
)

var idleExitSignals = []os.Signal{os.Interrupt}

// IgnoredAtStart reports whether this process inherited sig as ignored.
func IgnoredAtStart(os.Signal) bool { return false }

// Raise does nothing: only Unix processes die by signals.
func (Status) Raise() {}

func (s *Supervisor) subscribe() { signal.Notify(s.signals, idleExitSignals...) }

// run relays nothing, because a console sends Ctrl-C to all its processes.
func (s *Supervisor) run(lease context.Context, cmd *exec.Cmd) (Status, error) {
	if err := cmd.Start(); err != nil {
		return Status{}, err
	}
	s.watch()
	defer s.unwatch()
	defer context.AfterFunc(lease, func() { cmd.Process.Kill() })()
	cmd.Wait() // the exit code is the result
	return Status{Code: cmd.ProcessState.ExitCode()}, nil
}
