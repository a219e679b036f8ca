//go:build unix

package main

import (
	"os"
	"os/exec"
	"syscall"
)

// endSignals are those that ask a program to end.
var endSignals = []os.Signal{os.Interrupt, syscall.SIGTERM, syscall.SIGHUP, syscall.SIGQUIT}

// ownGroup makes the command the first of a group of processes.
func ownGroup(command *exec.Cmd) { command.SysProcAttr = &syscall.SysProcAttr{Setpgid: true} }

// send sends a signal to the group of the process, or to the process and its descendants.
func send(to *os.Process, sig os.Signal, grouped bool) error {
	if grouped {
		return syscall.Kill(-to.Pid, sig.(syscall.Signal))
	}
	others := descendants(to) // while it is there
	err := to.Signal(sig)
	for _, p := range others {
		p.Signal(sig)
	}
	return err
}

func terminate(p *os.Process, grouped bool) error { return send(p, syscall.SIGTERM, grouped) }

// killGroup ends what is left of the group.
func killGroup(first *os.Process) { syscall.Kill(-first.Pid, syscall.SIGKILL) }

// signalStatus is what a shell calls the status of a command that a signal has ended.
func signalStatus(state *os.ProcessState) int {
	return 128 + int(state.Sys().(syscall.WaitStatus).Signal())
}
