package load

import (
	"os"
	"syscall"
	"testing"
	"time"
)

// TestProcessorTime compares /proc with getrusage.
func TestProcessorTime(t *testing.T) {
	used := func() time.Duration {
		var usage syscall.Rusage
		if err := syscall.Getrusage(syscall.RUSAGE_SELF, &usage); err != nil {
			t.Fatal(err)
		}
		return time.Duration(usage.Utime.Nano() + usage.Stime.Nano())
	}
	for used() < 5*Jiffy {
	}
	before := used()
	got, err := ProcessorTime(os.Getpid())
	// User and system time are each rounded down to a Jiffy.
	if after := used(); err != nil || got < before-2*Jiffy || got > after+Jiffy {
		t.Errorf("got %v, %v; want from %v to %v", got, err, before, after)
	}
	if _, err := ProcessorTime(-1); err == nil {
		t.Error("no error for a process that does not exist")
	}
}
