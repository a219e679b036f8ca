//go:build unix

package serve

import (
	"os"
	"os/signal"
	"syscall"
)

// handleDaemonSignals keeps a server running when its terminal closes, a log rotation
// script signals it, its log collector exits, or it logs from the background. SIGHUP goes
// to reload, even if it was ignored at startup, as under nohup.
func handleDaemonSignals(reload chan<- os.Signal) {
	signal.Notify(reload, syscall.SIGHUP)
	signal.Ignore(syscall.SIGUSR1, syscall.SIGUSR2, syscall.SIGPIPE, syscall.SIGTTIN, syscall.SIGTTOU)
}

// notifySave makes SIGUSR1 stop the server, as memcached's -e expects.
func notifySave(stop chan<- os.Signal) { signal.Notify(stop, syscall.SIGUSR1) }
