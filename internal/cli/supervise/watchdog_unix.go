//go:build unix

package supervise

import (
	"fmt"
	"io"
	"os/exec"
	"syscall"
)

// A watchdog is a process that kills the command's group if the supervisor dies,
// which is how SIGKILL is relayed. It notices the death as the end of a pipe. On a
// system without /bin/sh it does nothing.
type watchdog struct {
	cmd  *exec.Cmd
	pipe io.Writer
}

func startWatchdog() *watchdog {
	cmd := exec.Command("/bin/sh", "-c", `trap '' HUP INT QUIT TERM; read group || exit; read end; kill -s KILL -- "-$group"`)
	cmd.Env = []string{}
	cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true}
	pipe, err := cmd.StdinPipe()
	if err != nil || cmd.Start() != nil {
		return &watchdog{pipe: io.Discard}
	}
	return &watchdog{cmd, pipe}
}

func (w *watchdog) guard(group int) { fmt.Fprintln(w.pipe, group) }

// dismiss ends the watchdog before the group's ID can be reused. It is idempotent.
func (w *watchdog) dismiss() {
	if w.cmd != nil {
		w.cmd.Process.Kill()
		w.cmd.Wait()
		w.cmd = nil
	}
}
