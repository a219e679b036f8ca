//go:build unix

package serve

import (
	"os/signal"
	"syscall"
)

// ignoreDaemonSignals keeps a server running when its terminal closes, a log rotation
// script signals it, its log collector exits, or it logs from the background.
func ignoreDaemonSignals() {
	signal.Ignore(syscall.SIGHUP, syscall.SIGUSR1, syscall.SIGUSR2, syscall.SIGPIPE, syscall.SIGTTIN, syscall.SIGTTOU)
}
