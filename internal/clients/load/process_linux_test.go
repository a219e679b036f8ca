package load

import (
	"os"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"weensydb/internal/testutil"
)

// TestProcessorTime compares /proc with getrusage.
func TestProcessorTime(t *testing.T) {
	for testutil.CPUTime() < 5*Jiffy {
	}
	before := usedCPU(t)
	got, err := ProcessorTime(os.Getpid())
	// User and system time are each rounded down to a Jiffy.
	if after := usedCPU(t); err != nil || got < before-2*Jiffy || got > after+Jiffy {
		t.Errorf("got %v, %v; want from %v to %v", got, err, before, after)
	}
	if _, err := ProcessorTime(-1); err == nil {
		t.Error("no error for a process that does not exist")
	}
}

// usedCPU returns the CPU time of this process and of the children that earlier tests have waited for.
func usedCPU(t *testing.T) time.Duration {
	var children unix.Rusage
	testutil.Must(t, unix.Getrusage(unix.RUSAGE_CHILDREN, &children))
	return testutil.CPUTime() + time.Duration(children.Utime.Nano()+children.Stime.Nano())
}
