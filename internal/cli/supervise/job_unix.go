//go:build unix

package supervise

import (
	"context"
	"os/exec"
	"os/signal"
	"runtime"
	"syscall"
	"time"
)

// pollInterval is how often a group is checked after its leader has exited. No
// portable call waits for processes that are not children.
const pollInterval = 20 * time.Millisecond

// A job is one run of a command. Only the goroutine in run uses it.
type job struct {
	*Supervisor
	group       group
	status      Status
	exited      bool           // the group leader has exited
	terminating bool           // the lease has ended
	relayed     syscall.Signal // the last exit signal that was relayed

	tty                 int  // the controlling terminal, or -1
	eager               bool // see startsInForeground
	stopRelayed         bool // a stop signal was relayed since the last SIGCONT
	stopSignal          syscall.Signal
	failedStops         int // suspensions since the last SIGCONT
	suspendAt, resumeAt <-chan time.Time
}

func (s *Supervisor) run(lease context.Context, cmd *exec.Cmd) (Status, error) {
	runtime.LockOSThread() // see groupAttributes
	defer runtime.UnlockOSThread()
	defer s.subscribe()
	j := &job{Supervisor: s, tty: -1}
	if tty, err := syscall.Open("/dev/tty", syscall.O_RDONLY|syscall.O_NONBLOCK|syscall.O_CLOEXEC, 0); err == nil {
		defer syscall.Close(tty)
		j.tty, j.eager = tty, startsInForeground(cmd)
	}
	dog := startWatchdog()
	defer dog.dismiss()
	if err := j.start(cmd); err != nil {
		return Status{}, err
	}
	dog.guard(j.group.id)
	j.wait(lease)
	dog.dismiss()
	cmd.Wait() // only finishes the pipes: the process is already reaped
	cmd.Process.Release()
	return j.status, nil
}

func (j *job) start(cmd *exec.Cmd) error {
	attr := groupAttributes()
	if j.eager && foreground(j.tty) == ownGroup() {
		attr.Foreground, attr.Ctty = true, j.tty
	}
	cmd.SysProcAttr = attr
	// Ignored signals stay ignored across the start, so that the command inherits
	// that. Afterwards they are relayed too, since it may install handlers for them.
	for _, sig := range catchable { // one by one: Notify takes an empty list for all signals
		if !IgnoredAtStart(sig) {
			signal.Notify(j.signals, sig)
		}
	}
	err := cmd.Start()
	signal.Notify(j.signals, catchable...)
	if err == nil {
		j.group.id = cmd.Process.Pid
	} else if attr.Foreground { // the child took the terminal before exec failed
		j.passTerminal(foreground(j.tty), ownGroup())
	}
	return err
}

// wait handles events until no process of the job is left.
func (j *job) wait(lease context.Context) {
	changes, leaseEnd := watchProcess(j.group.id), lease.Done()
	var killAt, pollAt <-chan time.Time
	var checkTerminal <-chan time.Time
	if j.tty >= 0 {
		checkTerminal = time.Tick(terminalInterval)
	}
	for !j.exited || j.group.alive() {
		if j.exited {
			pollAt = time.After(pollInterval)
		}
		select {
		case sig := <-j.signals:
			j.relay(sig.(syscall.Signal))
		case status := <-changes:
			if status.Exited() || status.Signaled() {
				j.leaderExited(status)
			} else {
				j.stopped(syscall.Signal(status >> 8 & 0xff)) // StopSignal hides SIGSTOP on BSD
			}
		case <-leaseEnd:
			j.terminating, j.suspendAt = true, nil
			leaseEnd, killAt = nil, time.After(j.graceOf(lease))
			j.group.terminate()
			j.resume()
		case <-killAt:
			j.group.kill()
		case <-j.suspendAt:
			j.suspend()
		case <-j.resumeAt:
			j.resume()
		case <-checkTerminal:
			j.unblockMembers()
		case <-pollAt:
		}
	}
}

// relay passes on a signal. Signals that terminals and service managers address to a
// whole job go to the group. The others go to the command alone, because they would
// kill helper processes that do not expect them.
func (j *job) relay(sig syscall.Signal) {
	if sig != syscall.SIGHUP { // which often means "reload"; see leaderExited
		j.interruptOn(sig, exitSignals)
	}
	switch sig {
	case syscall.SIGPIPE: // indistinguishable from the result of this process's own writes
	case syscall.SIGTSTP, syscall.SIGTTIN, syscall.SIGTTOU:
		j.relayStop(sig)
	case syscall.SIGCONT:
		j.stopRelayed, j.failedStops = false, 0
		j.suspendAt, j.resumeAt = nil, time.After(settleTime)
	case syscall.SIGTERM:
		j.group.terminate()
	case syscall.SIGHUP, syscall.SIGINT, syscall.SIGQUIT:
		j.relayed = sig
		j.group.signal(sig)
	default:
		if j.exited || sig == syscall.SIGWINCH {
			j.group.signal(sig)
		} else {
			syscall.Kill(j.group.id, sig)
		}
	}
}

func (j *job) leaderExited(status syscall.WaitStatus) {
	j.exited, j.status = true, Status{Code: status.ExitStatus()}
	hadTerminal := j.passTerminal(j.group.id, ownGroup())
	if sig := status.Signal(); status.Signaled() {
		keyboard := hadTerminal && sig != j.relayed && (sig == syscall.SIGINT || sig == syscall.SIGQUIT)
		j.status = Status{Code: 128 + int(sig), Signal: sig, keyboard: keyboard}
		if keyboard || sig == j.relayed {
			j.interruptOn(sig, exitSignals)
		}
	}
	if j.terminating { // the next holder may already be running
		j.group.kill()
	}
}

// watchProcess reports each stop of a child process, and finally its exit.
func watchProcess(pid int) <-chan syscall.WaitStatus {
	changes := make(chan syscall.WaitStatus)
	go func() {
		for {
			var status syscall.WaitStatus
			if _, err := syscall.Wait4(pid, &status, syscall.WUNTRACED, nil); err == syscall.EINTR {
				continue
			} else if err != nil {
				panic("supervise: waiting for the command: " + err.Error())
			}
			changes <- status
			if status.Exited() || status.Signaled() {
				return
			}
		}
	}()
	return changes
}
