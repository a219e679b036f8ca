package ipc

import "syscall"

// yield offers the CPU to other processes.
func yield() { syscall.Syscall(syscall.SYS_SCHED_YIELD, 0, 0, 0) }
