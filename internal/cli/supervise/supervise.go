// Package supervise runs a command under a lease, so that the lease covers every
// process of the command and the supervisor is otherwise hard to notice.
//
// On Unix the command leads its own process group. The supervisor relays signals to
// it, gives it the terminal when it needs one, stops when it is suspended, and
// returns only when the group is empty. On other systems only the command's own
// process is supervised.
//
// # Signals
//
// While no command runs, SIGHUP, SIGINT, SIGQUIT, SIGTERM and SIGALRM end the wait. Others that
// would kill the process are discarded, unlike in flock, so that a standby survives a reload
// signal sent to all instances. While a command runs:
//
//	SIGHUP, SIGINT, SIGQUIT, SIGTERM, SIGWINCH, SIGCONT  relayed to the group
//	SIGTSTP, SIGTTIN, SIGTTOU                            relayed; the supervisor stops if the command does
//	SIGKILL; on Linux 32 and 34, which Go cannot catch   kill the supervisor, and the watchdog kills the group
//	SIGSTOP                                              stops only the supervisor, while the lease runs out
//	SIGPIPE, SIGCHLD, SIGURG, SIGPROF, 33                discarded: they are the supervisor's or the runtime's
//	any other                                            relayed to the command's own process
//
// The command inherits an ignored signal as ignored, except SIGCHLD, SIGURG, SIGPROF, 33 and the
// fault signals. The Go runtime unblocks most of those and the termination signals, so the command
// does not inherit them as blocked.
package supervise

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"os/signal"
	"slices"
	"sync/atomic"
	"syscall"
	"time"
)

// A Supervisor handles the signals of a process that runs one command at a time.
type Supervisor struct {
	grace     time.Duration
	ctx       context.Context
	interrupt context.CancelFunc
	signals   chan os.Signal // read by Run, or between commands by watch
	unwatch   func()

	interrupted atomic.Bool // watch has received SIGINT
}

// Status describes how a command ended.
type Status struct {
	Code   int       // as a shell reports it: 128+n after signal n
	Signal os.Signal // the signal that killed the command, or nil

	keyboard bool // the terminal sent Signal to the command's group only
}

// Err describes the signal that killed the command. It is nil if a shell would print
// nothing: after an exit, SIGINT or SIGPIPE.
func (st Status) Err() error {
	if st.Signal == nil || st.Signal == os.Interrupt || st.Signal == syscall.SIGPIPE {
		return nil
	}
	return fmt.Errorf("signal: %v", st.Signal)
}

// Lease returns a lease for Run that ends when lost is closed or end is called. deadline then
// returns the time at which another holder may start.
func Lease(lost <-chan struct{}, deadline func() time.Time) (lease context.Context, end context.CancelFunc) {
	lease, end = context.WithCancel(context.WithValue(context.Background(), deadlineKey{}, deadline))
	go func() {
		select {
		case <-lost:
			end()
		case <-lease.Done():
		}
	}()
	return lease, end
}

type deadlineKey struct{}

// lateGrace is the time to exit for a command whose deadline has already passed, as after a pause.
const lateGrace = 250 * time.Millisecond

// graceOf returns how long the command of a lease that has just ended may take to exit. A quarter
// of the time until the deadline is kept for killing it.
func (s *Supervisor) graceOf(lease context.Context) time.Duration {
	deadline, ok := lease.Value(deadlineKey{}).(func() time.Time)
	if !ok {
		return s.grace
	}
	if left := time.Until(deadline()); left > 0 {
		return min(s.grace, left-left/4)
	}
	return min(s.grace, lateGrace)
}

// New starts handling signals. After a lease ends, its command has at most the grace
// period to exit before it is killed.
func New(grace time.Duration) *Supervisor {
	s := &Supervisor{grace: grace, signals: make(chan os.Signal, 128)}
	s.ctx, s.interrupt = context.WithCancel(context.Background())
	s.subscribe()
	s.watch()
	return s
}

// Context is canceled when a signal asks this process to exit.
func (s *Supervisor) Context() context.Context { return s.ctx }

// Interrupted reports whether SIGINT has arrived while no command was running.
func (s *Supervisor) Interrupted() bool { return s.interrupted.Load() }

// Close stops handling signals.
func (s *Supervisor) Close() {
	s.unwatch()
	signal.Stop(s.signals)
	s.interrupt()
}

// Run runs cmd until all its processes have exited, and terminates them if the
// lease ends first. An error means that cmd was not started.
func (s *Supervisor) Run(lease context.Context, cmd *exec.Cmd) (Status, error) {
	s.unwatch()
	defer s.watch()
	for _, ctx := range []context.Context{lease, s.ctx} {
		if err := ctx.Err(); err != nil {
			return Status{}, err
		}
	}
	cmd.WaitDelay = s.grace // a daemon that left the group may keep a pipe open
	return s.run(lease, cmd)
}

// watch consumes signals while no command runs.
func (s *Supervisor) watch() {
	stop := make(chan struct{})
	s.unwatch = func() { stop <- struct{}{} }
	go func() {
		for {
			select {
			case sig := <-s.signals:
				if sig == os.Interrupt && !IgnoredAtStart(sig) {
					s.interrupted.Store(true)
				}
				s.interruptOn(sig, idleExitSignals)
			case <-stop:
				return
			}
		}
	}()
}

func (s *Supervisor) interruptOn(sig os.Signal, among []os.Signal) {
	if slices.Contains(among, sig) && !IgnoredAtStart(sig) {
		s.interrupt()
	}
}
