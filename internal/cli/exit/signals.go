package exit

import (
	"context"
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

// NotifyStop returns a context that ends at Ctrl-C or SIGTERM. Until stop is called, these do not end the process.
func NotifyStop() (_ context.Context, stop func()) {
	return signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
}
