//go:build unix

package exercise

import (
	"os/exec"
	"syscall"
)

// killChildrenToo makes cmd.Cancel reach a solution that a shell script or "go run" has started.
func killChildrenToo(cmd *exec.Cmd) {
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	cmd.Cancel = func() error { return syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL) }
}
