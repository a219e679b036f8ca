//go:build unix

package exit

import (
	"os"
	"os/signal"
	"slices"
	"syscall"
	"testing"
)

func TestHangupEndsACommandUnlessItIsIgnored(t *testing.T) {
	var hangup os.Signal = syscall.SIGHUP
	defer signal.Reset(hangup)
	signal.Ignore(hangup)
	if slices.Contains(Signals(), hangup) {
		t.Error("a hangup ends a command under nohup")
	}
	signal.Notify(make(chan os.Signal, 1), hangup) // it is no longer ignored
	if !slices.Contains(Signals(), hangup) {
		t.Error("a hangup skips the cleanup")
	}
}
