//go:build !linux

package ipc

import "time"

// yield offers the CPU to other processes. Go has no portable sched_yield, and the shortest sleep is much longer.
func yield() { time.Sleep(time.Microsecond) }
