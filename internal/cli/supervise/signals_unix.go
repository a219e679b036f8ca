//go:build unix

package supervise

import (
	"os"
	"os/signal"
	"slices"
	"syscall"
)

var (
	exitSignals = []os.Signal{syscall.SIGHUP, syscall.SIGINT, syscall.SIGQUIT, syscall.SIGTERM}
	stopSignals = []os.Signal{syscall.SIGTSTP, syscall.SIGTTIN, syscall.SIGTTOU}

	// idleExitSignals apply while no command runs. SIGALRM means that the caller's
	// time limit has passed, so the command must not start later.
	idleExitSignals = append([]os.Signal{syscall.SIGALRM}, exitSignals...)

	catchable, ignored = classifySignals()
)

// classifySignals lists the signals that a supervisor handles, and those among
// them that were inherited as ignored.
func classifySignals() (catchable, ignored []os.Signal) {
	for sig := syscall.Signal(1); sig <= lastSignal; sig++ {
		switch sig {
		case syscall.SIGKILL, syscall.SIGSTOP:
		case syscall.SIGCHLD, syscall.SIGURG, syscall.SIGPROF, 32, 33, 34: // used by the Go runtime or libc
		default:
			catchable = append(catchable, sig)
			if inheritedIgnore(sig) {
				ignored = append(ignored, sig)
			}
		}
	}
	return catchable, ignored
}

// IgnoredAtStart reports whether this process inherited sig as ignored.
func IgnoredAtStart(sig os.Signal) bool { return slices.Contains(ignored, sig) }

// subscribe sets the dispositions that apply while no command runs. SIGPIPE is
// caught so that a closed standard error cannot kill the holder of a lease.
func (s *Supervisor) subscribe() {
	signal.Notify(s.signals, idleExitSignals...)
	signal.Notify(s.signals, syscall.SIGPIPE)
	for _, sig := range stopSignals {
		restoreDefault(sig.(syscall.Signal))
	}
	restoreIgnored()
}

func restoreIgnored() {
	for _, sig := range ignored {
		signal.Ignore(sig)
	}
}

// Raise kills this process with the signal that killed the command, so that the
// parent sees the same wait status: a shell leaves a loop only if its child died by
// SIGINT. Raise returns if there was no signal or the system cannot raise it.
func (st Status) Raise() {
	sig, ok := st.Signal.(syscall.Signal)
	if !ok {
		return
	}
	if st.keyboard { // the rest of the shell job has missed it
		signal.Ignore(sig)
		syscall.Kill(0, sig)
	}
	die(sig)
}
