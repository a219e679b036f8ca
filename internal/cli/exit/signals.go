package exit

import (
	"os"
	"os/signal"
	"syscall"
)

// Signals returns those after which a command cleans up and exits. Under nohup, SIGHUP is not among them.
func Signals() []os.Signal {
	signals := []os.Signal{os.Interrupt, syscall.SIGTERM}
	if !signal.Ignored(syscall.SIGHUP) {
		signals = append(signals, syscall.SIGHUP)
	}
	return signals
}
