//go:build unix

package exit

import (
	"os"
	"os/signal"
	"runtime/debug"
	"syscall"
)

// AbortOnCrash makes a panic, a fatal error of the runtime or a fatal signal end the process with SIGABRT.
// By default Go exits with CodeUsage, which tells a service manager that a restart will not help.
//
// A core file would hold users' data and keys, so there is none unless GOTRACEBACK=crash asks for it.
// Child processes inherit that restriction. Process 1 of a container cannot abort, and still exits with CodeUsage.
func AbortOnCrash() {
	if os.Getenv("GOTRACEBACK") != "crash" {
		disableCoreDumps()
	}
	debug.SetTraceback("crash")

	// After a fatal signal the runtime sends SIGQUIT to its threads, and waits ten seconds for them if the
	// program handles SIGQUIT. A panic has no such delay. Memory faults do not arrive on this channel.
	sent := make(chan os.Signal, 1)
	signal.Notify(sent, syscall.SIGABRT, syscall.SIGSEGV)
	go func() {
		sig := <-sent
		panic("received signal: " + sig.String())
	}()
}
