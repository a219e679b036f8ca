//go:build unix && !linux

package supervise

import (
	"os"
	"os/signal"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

const lastSignal = 31

func groupAttributes() *syscall.SysProcAttr { return &syscall.SysProcAttr{Setpgid: true} }

// restoreDefault hands sig back to the Go runtime, which is as near to SIG_DFL as
// these systems allow.
func restoreDefault(sig syscall.Signal) { signal.Reset(sig) }

// sendStop stops pid, which is this process or 0 for its group. The group of a session
// leader is not stopped, because no shell would resume it.
func sendStop(pid int, _ syscall.Signal) {
	if session, _ := unix.Getsid(0); session != ownGroup() {
		syscall.Kill(pid, syscall.SIGSTOP)
	}
}

// die raises the signals for which the Go runtime takes the default action.
func die(sig syscall.Signal) {
	switch sig {
	case syscall.SIGHUP, syscall.SIGINT, syscall.SIGTERM, syscall.SIGKILL:
		signal.Notify(make(chan os.Signal, 1), sig) // undoes signal.Ignore
		signal.Reset(sig)
		syscall.Kill(os.Getpid(), sig)
		time.Sleep(time.Second) // another thread may receive it
	}
}
