package supervise

import (
	"os/signal"
	"runtime"
	"syscall"
	"unsafe"

	"golang.org/x/sys/unix"
)

const lastSignal = 64

// groupAttributes starts a new process group whose leader dies with the calling thread.
func groupAttributes() *syscall.SysProcAttr {
	return &syscall.SysProcAttr{Setpgid: true, Pdeathsig: syscall.SIGKILL}
}

// restoreDefault installs SIG_DFL; signal.Reset would keep the runtime's handler.
func restoreDefault(sig syscall.Signal) {
	signal.Ignore(sig)   // makes the next signal.Notify install the handler again
	var action [8]uint64 // a zero struct sigaction means SIG_DFL in every layout
	syscall.Syscall6(syscall.SYS_RT_SIGACTION, uintptr(sig), uintptr(unsafe.Pointer(&action)), 0, lastSignal/8, 0, 0)
}

// sendStop stops pid, which is this process or 0 for its group, unless the group is
// orphaned. It leaves sig uncaught.
func sendStop(pid int, sig syscall.Signal) {
	restoreDefault(sig)
	syscall.Kill(pid, sig)
}

func die(sig syscall.Signal) {
	unix.Prctl(unix.PR_SET_DUMPABLE, 0, 0, 0, 0) // do not overwrite the command's core file
	restoreDefault(sig)
	runtime.LockOSThread() // a signal to the calling thread acts before the call returns
	syscall.Tgkill(syscall.Getpid(), syscall.Gettid(), sig)
}
