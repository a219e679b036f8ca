//go:build unix

package supervise

import (
	"os"
	"os/exec"
	"os/signal"
	"slices"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

// Job control. A terminal has one foreground process group. If the supervisor is a
// shell job by itself, the command gets the foreground at once. In a script or a
// pipeline the other processes need the terminal and Ctrl-C too, so the command gets
// it only when the kernel stops it for using the terminal from the background.

// settleTime lets SIGTSTP handlers finish before a suspension, and lets an overdue
// lease timer fire after one.
const settleTime = 100 * time.Millisecond

// terminalInterval is how often unblockMembers runs.
const terminalInterval = 500 * time.Millisecond

// maxFailedStops is how many suspensions without a SIGCONT prove that the kernel
// discards them, as it does in an orphaned process group.
const maxFailedStops = 10

func ownGroup() int {
	group, _ := unix.Getpgid(0) // cannot fail for the caller
	return group
}

// foreground returns the foreground group of fd, or -1 if fd is not the controlling terminal.
func foreground(fd int) int {
	group, err := unix.IoctlGetInt(fd, unix.TIOCGPGRP)
	if err != nil {
		return -1
	}
	return int(int32(group) | int32(int64(group)>>32)) // a pid_t, in either byte order
}

// startsInForeground reports whether cmd gets the terminal before it uses it.
func startsInForeground(cmd *exec.Cmd) bool {
	if IgnoredAtStart(syscall.SIGTTIN) { // a background read would fail instead of stopping
		return true
	}
	out, ok := cmd.Stdout.(*os.File)
	if !ok || ownGroup() != os.Getpid() {
		return false
	}
	info, err := out.Stat()
	return err == nil && info.Mode()&(os.ModeNamedPipe|os.ModeSocket) == 0
}

// passTerminal moves the foreground between two groups, if the first has it.
func (j *job) passTerminal(from, to int) bool {
	if foreground(j.tty) != from {
		return false
	}
	signal.Ignore(syscall.SIGTTOU) // required of a caller in the background
	defer signal.Notify(j.signals, syscall.SIGTTOU)
	return unix.IoctlSetPointerInt(j.tty, unix.TIOCSPGRP, to) == nil
}

// relayStop handles a stop signal sent to the supervisor.
func (j *job) relayStop(sig syscall.Signal) {
	if sig != syscall.SIGTSTP && j.passTerminal(j.group.id, ownGroup()) {
		j.eager = false
		syscall.Kill(0, syscall.SIGCONT) // a sibling, such as a pager, needs the terminal back
		return
	}
	if j.resumeAt != nil { // keep the order of SIGCONT and this signal
		j.resume()
	}
	j.stopRelayed = true
	j.group.signal(sig)
	if j.exited && !IgnoredAtStart(sig) { // only the leader's stops are reported
		j.stopSignal, j.suspendAt = sig, time.After(settleTime)
	}
}

// stopped handles a stop of the command.
func (j *job) stopped(sig syscall.Signal) {
	needsTerminal := j.tty >= 0 && (sig == syscall.SIGTTIN || sig == syscall.SIGTTOU)
	switch {
	case j.terminating, j.resumeAt != nil:
	case needsTerminal && !j.stopRelayed && j.passTerminal(ownGroup(), j.group.id):
		j.group.signal(syscall.SIGCONT)
	case needsTerminal && j.failedStops >= maxFailedStops: // it will never get the terminal
		j.group.signal(syscall.SIGHUP)
		j.resumeAt = time.After(settleTime)
	case needsTerminal, j.stopRelayed, foreground(j.tty) == j.group.id:
		if sig == syscall.SIGSTOP {
			sig = syscall.SIGTSTP
		}
		j.stopSignal, j.suspendAt = sig, time.After(settleTime)
	}
	// Any other stop was addressed to the command alone, as its SIGCONT will be. The
	// supervisor keeps renewing the lease.
}

// unblockMembers passes the terminal to a group whose leader runs while another member
// is stopped. A leader that ignores SIGTTIN, as timeout(1) does, hides that stop from wait.
func (j *job) unblockMembers() {
	if j.exited || j.stopRelayed || j.resumeAt != nil || foreground(j.tty) != ownGroup() {
		return
	}
	stopped := func(p process) bool { return p.group == j.group.id && p.stopped }
	if leader, _ := readProcess(j.group.id); !leader.stopped && slices.ContainsFunc(processes(), stopped) {
		j.stopped(syscall.SIGTTIN)
	}
}

// suspend stops the supervisor, so that its parent sees the job stop.
func (j *job) suspend() {
	if len(j.signals) > 0 { // one may be SIGCONT
		j.suspendAt = time.After(0)
		return
	}
	j.group.signal(syscall.SIGSTOP) // nothing may run while the lease is not renewed
	j.passTerminal(j.group.id, ownGroup())
	// One call stops the supervisor and its siblings. With two, the shell could see a
	// sibling stop and send SIGCONT before the supervisor has stopped.
	target := 0
	if j.stopRelayed { // the sender has chosen the recipients
		target = os.Getpid()
	}
	j.failedStops++
	sendStop(target, j.stopSignal)
	time.Sleep(settleTime) // another thread may receive the signal
	j.stopRelayed, j.resumeAt = false, time.After(settleTime)
}

// resume continues the command.
func (j *job) resume() {
	j.resumeAt = nil
	signal.Notify(j.signals, stopSignals...)
	if j.eager && !j.exited {
		j.passTerminal(ownGroup(), j.group.id)
	}
	j.group.signal(syscall.SIGCONT)
}
